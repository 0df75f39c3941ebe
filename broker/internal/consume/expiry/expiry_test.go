package expiry

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/broker/stats"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

func open(r *rig.Rig) *Service {
	return rig.Made(New(Options{
		Store: r.Store, Appender: r.Appender, State: logstate.New(r.Store, tasks.New(r.Clock)), Topics: r.Topics, Groups: r.Groups,
		Park: r.Park, Stats: rig.Made(stats.New(stats.Options{WireClock: r.Clock})), Clock: r.Clock, WireClock: r.Clock, Log: r.Log,
		Differences: r.Differences,
	}))
}

func TestDecide_WaitsUntilTheDeadLetterIsStored(t *testing.T) {
	r := rig.New(t)
	r.Topic("T", "+message.ttl=1s")
	r.Group("G", "+expired.to.dlq=true")
	s, record := open(r), &decide.Record{View: *r.Put("T", "m", ""), Group: "G", Stored: "T"}
	r.Advance(1000)
	r.Store.Seal(rig.ErrFailed)
	r.Is(s.Decide(record), decide.Stop)
	r.Says(s.Health(), rig.Failed)
	r.Store.Seal(nil)
	for range 2 {
		r.Is(s.Decide(record), decide.LeaveOut)
	}
	r.Is(r.Bodies("%DLQ%G"), "[m]")
	r.Is(s.Health().State, health.Up)

	record.View = *r.Put("T", "no room", "K="+strings.Repeat("v", message.MaxPropertiesLength-10))
	r.Is(Check(rig.Record("T", "m", string(record.Properties)+"WMQ_TTL=1s"), appender.FromClient), errNoRoom)
	r.Advance(1000)
	r.Is(s.Decide(record), decide.LeaveOut)
	r.Is(r.Logged("the group waits"), 1)
	r.Is(*s.ledger.counts["G"]["T"], 2)
	s.DeleteTopic("T")
	r.Is(len(s.ledger.counts), 0)
	r.Is(len(r.Bodies(message.TopicParked)), 1)
	r.Disk.Broken.Store(true)
	for range 2 {
		r.Says(s.Flush(), rig.Failed)
	}
}

func TestMarks_PrecedeTheMessageAndCoverAllTopicsInDoubt(t *testing.T) {
	admit := func(s *Service, name string) error {
		return s.Admit(rig.Record(name, "m", "WMQ_TTL=1s"), appender.FromClient)
	}
	rig.EachRefusal(t, func(r *rig.Rig) {
		s := open(r)
		r.Retry(func() error { return errors.Join(admit(s, "T"), admit(s, "%RETRY%G")) })
		r.Is(open(r).MayExpire("T") && !s.MayExpire("U"), true)
		r.Must(s.opts.State.Put(logstate.Expiring, "unreadable"))
		r.Is(open(r).MayExpire("U"), true)
	})
	r := rig.New(t)
	r.LoseSlave()
	r.Must(admit(open(r), "T"))
	successor := open(r)
	r.Must(admit(successor, "U"))
	r.Is(successor.MayExpire("T"), true)
}

func TestAccount_JoinsRunsAndForgetsTheOldest(t *testing.T) {
	c, a := rig.Check(t), account{}
	for _, at := range []int64{1, 0, 3, 4, 2, 6} {
		a.add(at, at)
	}
	c.Is(a.Runs, "[{0 5} {6 7}]")
	for n := range int64(maxRuns - 1) {
		a.add(8+2*n, 0)
	}
	c.Is(len(a.Runs), maxRuns/2+1)
	c.Is(a.ForgotBelow, a.Runs[0].From)
}

func TestHooks_SpareRetriesDeadLettersAndTheBrokersOwnRecords(t *testing.T) {
	r := rig.New(t)
	s := open(r)
	r.Must(Check(rig.Record("%RETRY%G", "m", "WMQ_TTL=bad"), appender.FromClient))
	r.Must(Check(rig.Record("T", "m", "WMQ_TTL=bad"), appender.FromScheduler))
	for _, name := range []string{"%DLQ%G", message.TopicSchedule, message.TopicTransHalf, message.TopicTransCheckMax, message.TopicTimer, "T"} {
		r.Must(s.Admit(rig.Record(name, "m", "WMQ_TTL=1s"), appender.FromClient))
		r.Is(s.marks.has(name), name == "T")
	}
	s.marks.current.Store(&marked{All: true})
	r.Is(s.MayExpire("%DLQ%G"), false)
}

func TestSlave_LeavesDeadLettersAndCountsToItsMaster(t *testing.T) {
	r := rig.New(t)
	r.Topic("T", "+message.ttl=1s")
	s, record := open(r), &decide.Record{View: *r.Put("T", "m", ""), Group: "G", Stored: "T"}
	s.standby.Store(true)
	r.Advance(1000)
	r.Is(s.Decide(record), decide.LeaveOut)
	r.Group("G", "+expired.to.dlq=true")
	r.Is(s.Decide(record), decide.Stop)
	r.Says(s.Describe("G", r.Queue("T"), 0), "Over:true.*Forgotten:true")
	r.Advance(1)
	r.Must(s.Promote())
	r.Says(s.Describe("G", r.Queue("T"), 0), "Forgotten:true")
	for _, forget := range []func(){func() { s.DeleteGroup("G") }, func() { s.DeleteTopic("T") }} {
		s.Decide(record)
		r.Says(s.Describe("G", r.Queue("T"), 0), "LeftOut:true")
		forget()
		r.Says(s.Describe("G", r.Queue("T"), 0), "LeftOut:false")
	}
}

func TestDeadLetter_NamesItsOriginAndIsMadeOncePerMessage(t *testing.T) {
	r := rig.New(t)
	r.Topic("T", "+message.ttl=1s")
	r.Group("G", "+expired.to.dlq=true")
	s := open(r)
	const stale = " RETRY_TOPIC=U WMQ_TTL_EXPIRED=1 DELAY=1 TIMER_DELAY_SEC=1 TIMER_DELAY_MS=1 TIMER_DELIVER_MS=1"
	for _, own := range []string{"K=v", "K=v ORIGIN_MESSAGE_ID=mine ORIGIN_GROUP=mine"} {
		r.Must(r.Store.DeleteTopic("T")) // so both have the offset 0
		record, end := &decide.Record{View: *r.Put("T", "m", own+stale), Group: "G", Stored: "T"}, r.Store.LogEnd()
		r.Advance(1000)
		r.Is(s.Describe("G", r.Queue("T"), 0), &remoting.Expiry{AtMs: s.now(), Over: true})
		s.Decide(record)
		origin := "(RETRY_TOPIC.T.|ORIGIN_MESSAGE_ID.[0-9A-F]{32}.){2}"
		r.Says(string(r.At(end).Properties), fmt.Sprint("^K.v.", origin, "WMQ_TTL_EXPIRED.", s.now(), ".?$"))
		s.ledger.newerRuns = maxAllRuns / 2
		s.DeleteGroup("other")
		s.DeleteTopic("other")
		s.Decide(record)
		r.Is(s.ledger.newerRuns, 1)
		s.ledger.older, s.ledger.newer = s.ledger.newer, make(map[place]*account)
		r.Says(s.Describe("G", r.Queue("T"), 0), "LeftOut:true")
		r.Is(len(s.Ledger()), 1)
	}
	r.Is(r.Bodies("%DLQ%G"), "[m m]")
	r.Is(s.ledger.knownFrom, s.now()-1000)
	s.DeleteGroup("G")
	r.Is(len(s.Ledger()), 0)
	s.ledger.newer[place{"G", "T", 0}] = &account{ForgotBelow: 1}
	r.Says(s.Describe("G", r.Queue("T"), 0), "Forgotten:true")
}

func TestMarks_OutliveANewOneIfTheirTopicExists(t *testing.T) {
	r := rig.New(t)
	s := open(r)
	r.Put("stored", "m", "")
	r.Topic("T", "+message.ttl=1s")
	for _, name := range []string{"T", "stored", "deleted"} {
		record := rig.Record(name, "m", "WMQ_TTL=1s")
		r.Must(s.Admit(record, appender.FromScheduler))
		r.Says(string(record.Properties), "WMQ_TTL_FROM.1900000000000")
	}
	retry := rig.Record("%RETRY%G", "m", "RETRY_TOPIC=T")
	r.Must(s.Admit(retry, appender.FromClient))
	r.Says(string(retry.Properties), "WMQ_TTL_FROM.1900000000000")
	r.Is(open(r).marks.current.Load().Topics, "map[%RETRY%G:true T:true stored:true]")
	for n := range maxMarks - 2 { // beside T and stored
		name := fmt.Sprint("T", n)
		r.Topics.AddRetry(name, 1, topic.PermRead)
		s.marks.current.Load().Topics[name] = true
	}
	r.Must(s.marks.add("one too many"))
	r.Is(open(r).MayExpire("any"), true)
}

func TestBacklog_CountsOnlyItsRangeAndFollowsTheTopic(t *testing.T) {
	r := rig.New(t)
	s := open(r)
	r.Must(s.marks.add("T"))
	for _, life := range []string{"1s", "2s", "1s", "1h"} {
		r.Put("T", "m", "WMQ_TTL_FROM=1899999999000 WMQ_TTL="+life)
	}
	backlog := func(from, to int64) string { return fmt.Sprint(s.Backlog(r.Queue("T"), from, to)) }
	r.Is(backlog(0, 4), "2 1")
	r.Is(backlog(1, 2), "0 1")
	r.Is(s.Describe("G", r.Queue("T"), 1), &remoting.Expiry{AtMs: s.now() + 1000})
	r.Topic("T", "+message.ttl=1s")
	r.Is(backlog(0, 4), "4 4")
	r.Advance(1000)
	r.Is(backlog(1, 3), "2 3")
	r.Topic("T", "-message.ttl")
	r.Put("T", "immortal", "")
	r.Is(backlog(0, 5), "3 3")
	r.Is(s.Describe("G", r.Queue("T"), 4), nil)
	r.Put("T", "m", "WMQ_TTL_FROM=1 WMQ_TTL=1s")
	r.Is(backlog(0, 6), "4 3")
	r.Must(r.Store.DeleteTopic("T"))
	r.Put("T", "anew", "")
	r.Is(backlog(0, 1), "0 0")
	s.DeleteTopic("T")
	r.Is(len(s.index.queues), 0)
}

// slowDir saves a file for each value in turns.
type slowDir struct {
	persist.Dir
	turns chan bool
}

func (d slowDir) Save(name string, v any) error {
	<-d.turns
	return d.Dir.Save(name, v)
}

func TestDecide_DoesNotWaitForTheFileOfTopics(t *testing.T) {
	r := rig.New(t)
	dir := slowDir{r.Config, make(chan bool, 1)}
	dir.turns <- true
	r.Topics = rig.Made(topic.New(topic.Options{Clock: r.Clock, Log: r.Log, Config: dir}))
	r.Group("G", "+expired.to.dlq=true")
	s := open(r)
	r.Is(s.Decide(&decide.Record{View: *r.Put("T", "m", "WMQ_TTL=1s WMQ_TTL_FROM=1"), Group: "G", Stored: "T"}), decide.LeaveOut)
	close(dir.turns)
	r.Must(s.Close())
	var saved any
	r.Must(dir.Load("topics.json", &saved))
	r.Says(saved, "%DLQ%G")
}

func TestBacklog_ReadsALongQueueInStepsAndAgainAtEachEnd(t *testing.T) {
	r := rig.New(t)
	s := open(r)
	r.Must(s.marks.add("T"))
	for n := range 3 * blockSize {
		r.Put("T", "m", fmt.Sprintf("WMQ_TTL_FROM=%d WMQ_TTL=%ds", s.now(), 1+n/(blockSize+1)))
	}
	q := r.Queue("T")
	for _, want := range []int{0, blockSize + 1, 2*blockSize + 2, 3 * blockSize} {
		r.Is(fmt.Sprint(s.Backlog(q, 0, q.Max())), fmt.Sprint(want, want))
		r.Advance(1000)
	}
	background := &queueIndex{renewing: true}
	s.renewAll(t.Context(), background, q, 0, q.Max())
	r.Is(fmt.Sprint(background.count(0, q.Max())), "768 768")
	r.Is(background.renewing, false)
}

func TestPromote_KnowsTheMarksAndTheLedgerOfItsMaster(t *testing.T) {
	r := rig.New(t)
	r.Group("G", "+expired.to.dlq=true")
	master, slave := open(r), open(r)
	r.Must(master.marks.add("T"))
	slave.Arrived(store.Arrival{QueueID: int32(logstate.Expiring)})
	r.Is(slave.DeciderFor(subscription.ToolsGroup, "T", decide.Pull), nil)
	v := r.Put("T", "m", "WMQ_TTL=1s WMQ_TTL_FROM=1")
	for _, s := range []*Service{master, slave} {
		for _, at := range []int64{4, 0, 1, 3} {
			s.DeciderFor("G", "T", decide.Pull).Decide(&decide.Record{View: *v, Group: "G", Stored: "T", Queue: int32(at % 2), Offset: at})
		}
		r.Is(r.Bodies("%DLQ%G"), "[m m m m]")
		slave.Recall(master.Ledger())
	}
	r.LoseSlave()
	r.Must(master.marks.add("unconfirmed"))
	r.Must(slave.Promote())
	r.Must(slave.marks.add("U"))
	r.Is(slave.MayExpire("unconfirmed"), true)
}
