package expiry

import (
	"errors"
	"strings"
	"testing"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/internal/decide"
	"github.com/wheelmq/wheelmq/broker/internal/logstate"
	"github.com/wheelmq/wheelmq/broker/internal/tasks"
	"github.com/wheelmq/wheelmq/broker/stats"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/rig"
	"github.com/wheelmq/wheelmq/message"
)

func open(r *rig.Rig) *Service {
	return rig.Made(New(Options{
		Store: r.Store, Appender: r.Appender, State: logstate.New(r.Store, r.Appender, tasks.New(r.Clock)), Topics: r.Topics, Groups: r.Groups,
		Park: r.Park, Stats: rig.Made(stats.New(stats.Options{WireClock: r.Clock})), Clock: r.Clock, WireClock: r.Clock, Log: r.Log, Differences: r.Differences,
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
	c.Is(a.runs, "[{0 5} {6 7}]")
	for n := range int64(maxRuns - 1) {
		a.add(8+2*n, 0)
	}
	c.Is(len(a.runs), maxRuns/2+1)
	c.Is(a.forgotBelow, a.runs[0].from)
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
