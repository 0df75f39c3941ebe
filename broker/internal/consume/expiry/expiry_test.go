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
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

func open(r *rig.Rig) *Service {
	return require.Value(New(Options{
		Store: r.Store, Appender: r.Appender, State: logstate.New(r.Store, tasks.New(r.Clock)), Topics: r.Topics, Groups: r.Groups,
		Park: r.Park, Stats: require.Value(stats.New(stats.Options{WireClock: r.Clock}))(r), Clock: r.Clock, WireClock: r.Clock, Log: r.Log,
		Differences: r.Differences,
	}))(r)
}

// A backlog is the result of Service.Backlog.
type backlog struct{ expired, firstAlive int64 }

func backlogOf(expired, firstAlive int64) backlog {
	return backlog{expired: expired, firstAlive: firstAlive}
}

func TestDecide_WaitsUntilTheDeadLetterIsStored(t *testing.T) {
	r := rig.New(t)
	r.Topic("T", "+message.ttl=1s")
	r.Group("G", "+expired.to.dlq=true")
	s, record := open(r), &decide.Record{View: *r.Put("T", "m", ""), Group: "G", Stored: "T"}
	r.Advance(1000)
	r.Step("a refused dead letter stops the read and shows in health", func(t *testing.T) {
		r.Store.Seal(rig.ErrFailed)
		require.Equal(t, s.Decide(record), decide.Stop)
		require.Contains(t, s.Health().Reason, rig.Failed)
	})
	r.Step("the retry stores one dead letter", func(t *testing.T) {
		r.Store.Seal(nil)
		for range 2 {
			require.Equal(t, s.Decide(record), decide.LeaveOut)
		}
		require.EqualSlices(t, r.Bodies("%DLQ%G"), []string{"m"})
		require.Equal(t, s.Health().State, health.Up)
	})

	record.View = *r.Put("T", "no room", "K="+strings.Repeat("v", message.MaxPropertiesLength-10))
	r.Step("a send without room for the expiry properties is rejected", func(t *testing.T) {
		require.Equal[error](t, Check(rig.Record("T", "m", string(record.Properties)+"WMQ_TTL=1s"), appender.FromClient), errNoRoom)
	})
	r.Step("a stored message without that room does not block its group", func(t *testing.T) {
		r.Advance(1000)
		require.Equal(t, s.Decide(record), decide.LeaveOut)
		require.Equal(t, r.Logged("the group is blocked at that message"), 1)
		require.Equal(t, *s.ledger.counts["G"]["T"], 2, "expired messages")
	})
	r.Step("deleting the topic drops its counts", func(t *testing.T) {
		s.DeleteTopic("T")
		require.Equal(t, len(s.ledger.counts), 0)
	})
	r.Step("the message without room is parked", func(t *testing.T) {
		require.Len(t, r.Bodies(message.TopicParked), 1)
	})
	r.Step("a failed flush is reported each time", func(t *testing.T) {
		r.Disk.Broken.Store(true)
		for range 2 {
			require.ErrorContains(t, s.Flush(), rig.Failed)
		}
	})
}

func TestMarks_PrecedeTheMessageAndCoverAllTopicsInDoubt(t *testing.T) {
	admit := func(s *Service, name string) error {
		return s.Admit(rig.Record(name, "m", "WMQ_TTL=1s"), appender.FromClient)
	}
	rig.EachRefusal(t, func(r *rig.Rig) {
		s := open(r)
		r.Step("only the message's topic is marked, and durably", func(t *testing.T) {
			r.Retry(func() error { return errors.Join(admit(s, "T"), admit(s, "%RETRY%G")) })
			require.True(t, open(r).MayExpire("T"))
			require.False(t, s.MayExpire("U"))
		})
		r.Step("unreadable marks cover every topic", func(t *testing.T) {
			require.NoError(t, s.opts.State.Put(logstate.Expiring, "unreadable"))
			require.True(t, open(r).MayExpire("U"))
		})
	})
	t.Run("a successor keeps a mark that no slave has confirmed", func(t *testing.T) {
		r := rig.New(t)
		r.LoseSlave()
		require.NoError(t, admit(open(r), "T"))
		successor := open(r)
		require.NoError(t, admit(successor, "U"))
		require.True(t, successor.MayExpire("T"))
	})
}

func TestAccount_JoinsRunsAndForgetsTheOldest(t *testing.T) {
	var a account
	rig.Step(t, "adjacent offsets form one run", func(t *testing.T) {
		for _, at := range []int64{1, 0, 3, 4, 2, 6} {
			a.add(at, at)
		}
		require.EqualSlices(t, a.Runs, []run{{From: 0, To: 5}, {From: 6, To: 7}})
	})
	rig.Step(t, "beyond the limit the older half is forgotten", func(t *testing.T) {
		for n := range int64(maxRuns - 1) {
			a.add(8+2*n, 0)
		}
		require.Len(t, a.Runs, maxRuns/2+1)
		require.Equal(t, a.ForgotBelow, a.Runs[0].From)
	})
}

func TestHooks_SpareRetriesDeadLettersAndTheBrokersOwnRecords(t *testing.T) {
	r := rig.New(t)
	s := open(r)
	r.Step("the TTL of a retry is not validated", func(t *testing.T) {
		require.NoError(t, Check(rig.Record("%RETRY%G", "m", "WMQ_TTL=bad"), appender.FromClient))
	})
	r.Step("the TTL of a scheduled delivery is not validated", func(t *testing.T) {
		require.NoError(t, Check(rig.Record("T", "m", "WMQ_TTL=bad"), appender.FromScheduler))
	})
	r.Step("system topics and dead letters are not marked", func(t *testing.T) {
		for _, name := range []string{"%DLQ%G", message.TopicSchedule, message.TopicTransHalf, message.TopicTransCheckMax, message.TopicTimer, "T"} {
			require.NoError(t, s.Admit(rig.Record(name, "m", "WMQ_TTL=1s"), appender.FromClient))
			require.Equal(t, s.marks.has(name), name == "T", name)
		}
	})
	r.Step("dead letters do not expire even if all topics are marked", func(t *testing.T) {
		s.marks.current.Store(&marked{All: true})
		require.False(t, s.MayExpire("%DLQ%G"))
	})
}

func TestSlave_LeavesDeadLettersAndCountsToItsMaster(t *testing.T) {
	r := rig.New(t)
	r.Topic("T", "+message.ttl=1s")
	s, record := open(r), &decide.Record{View: *r.Put("T", "m", ""), Group: "G", Stored: "T"}
	s.standby.Store(true)
	r.Advance(1000)
	r.Step("a slave skips an expired message", func(t *testing.T) {
		require.Equal(t, s.Decide(record), decide.LeaveOut)
	})
	r.Step("a slave stops where a dead letter is needed", func(t *testing.T) {
		r.Group("G", "+expired.to.dlq=true")
		require.Equal(t, s.Decide(record), decide.Stop)
		got := s.Describe("G", r.Queue("T"), 0)
		require.True(t, got.Over)
		require.True(t, got.Forgotten)
	})
	r.Step("a new master does not claim to know earlier skips", func(t *testing.T) {
		r.Advance(1)
		require.NoError(t, s.Promote())
		require.True(t, s.Describe("G", r.Queue("T"), 0).Forgotten)
	})
	for name, forget := range map[string]func(){"group": func() { s.DeleteGroup("G") }, "topic": func() { s.DeleteTopic("T") }} {
		r.Step("deleting the "+name+" forgets its skips", func(t *testing.T) {
			s.Decide(record)
			require.True(t, s.Describe("G", r.Queue("T"), 0).LeftOut)
			forget()
			require.False(t, s.Describe("G", r.Queue("T"), 0).LeftOut)
		})
	}
}

func TestDeadLetter_NamesItsOriginAndIsMadeOncePerMessage(t *testing.T) {
	r := rig.New(t)
	r.Topic("T", "+message.ttl=1s")
	r.Group("G", "+expired.to.dlq=true")
	s := open(r)
	const stale = " RETRY_TOPIC=U WMQ_TTL_EXPIRED=1 DELAY=1 TIMER_DELAY_SEC=1 TIMER_DELAY_MS=1 TIMER_DELIVER_MS=1"
	for _, own := range []string{"K=v", "K=v ORIGIN_MESSAGE_ID=mine ORIGIN_GROUP=mine"} {
		require.NoError(t, r.Store.DeleteTopic("T")) // so both have the offset 0
		record, end := &decide.Record{View: *r.Put("T", "m", own+stale), Group: "G", Stored: "T"}, r.Store.LogEnd()
		r.Advance(1000)
		r.Step("the dead letter names its real origin, given "+own, func(t *testing.T) {
			require.DeepEqual(t, s.Describe("G", r.Queue("T"), 0), &remoting.Expiry{AtMs: s.now(), Over: true})
			s.Decide(record)
			origin := "(RETRY_TOPIC.T.|ORIGIN_MESSAGE_ID.[0-9A-F]{32}.){2}"
			require.Matches(t, string(r.At(end).Properties), fmt.Sprint("^K.v.", origin, "WMQ_TTL_EXPIRED.", s.now(), ".?$"))
		})
		r.Step("the ledger keeps the skip across a rotation, given "+own, func(t *testing.T) {
			s.ledger.newerRuns = maxAllRuns / 2
			s.DeleteGroup("other")
			s.DeleteTopic("other")
			s.Decide(record)
			require.Equal(t, s.ledger.newerRuns, 1)
			s.ledger.older, s.ledger.newer = s.ledger.newer, make(map[place]*account)
			require.True(t, s.Describe("G", r.Queue("T"), 0).LeftOut)
			require.Len(t, s.Ledger(), 1)
		})
	}
	r.Step("each message has one dead letter", func(t *testing.T) {
		require.EqualSlices(t, r.Bodies("%DLQ%G"), []string{"m", "m"})
	})
	r.Step("the ledger knows since when it is complete", func(t *testing.T) {
		require.Equal(t, s.ledger.knownFrom, s.now()-1000)
	})
	r.Step("deleting the group empties the ledger", func(t *testing.T) {
		s.DeleteGroup("G")
		require.Len(t, s.Ledger(), 0)
	})
	r.Step("an offset below the kept runs is reported as forgotten", func(t *testing.T) {
		s.ledger.newer[place{"G", "T", 0}] = &account{ForgotBelow: 1}
		require.True(t, s.Describe("G", r.Queue("T"), 0).Forgotten)
	})
}

func TestMarks_OutliveANewOneIfTheirTopicExists(t *testing.T) {
	r := rig.New(t)
	s := open(r)
	r.Put("stored", "m", "")
	r.Topic("T", "+message.ttl=1s")
	r.Step("a scheduled message's TTL starts at its delivery", func(t *testing.T) {
		for _, name := range []string{"T", "stored", "deleted"} {
			record := rig.Record(name, "m", "WMQ_TTL=1s")
			require.NoError(t, s.Admit(record, appender.FromScheduler))
			require.Matches(t, string(record.Properties), "WMQ_TTL_FROM.1900000000000")
		}
	})
	r.Step("a retry from a topic with a TTL gets a start time", func(t *testing.T) {
		retry := rig.Record("%RETRY%G", "m", "RETRY_TOPIC=T")
		require.NoError(t, s.Admit(retry, appender.FromClient))
		require.Matches(t, string(retry.Properties), "WMQ_TTL_FROM.1900000000000")
	})
	r.Step("a new mark drops those of deleted topics", func(t *testing.T) {
		require.EqualMaps(t, open(r).marks.current.Load().Topics, map[string]bool{"%RETRY%G": true, "T": true, "stored": true})
	})
	r.Step("beyond the limit all topics are marked", func(t *testing.T) {
		for n := range maxMarks - 2 { // beside T and stored
			name := fmt.Sprint("T", n)
			r.Topics.CreateRetry(name, 1, topic.PermRead)
			s.marks.current.Load().Topics[name] = true
		}
		require.NoError(t, s.marks.add("one too many"))
		require.True(t, open(r).MayExpire("any"))
	})
}

func TestBacklog_CountsOnlyItsRangeAndFollowsTheTopic(t *testing.T) {
	r := rig.New(t)
	s := open(r)
	require.NoError(t, s.marks.add("T"))
	for _, life := range []string{"1s", "2s", "1s", "1h"} {
		r.Put("T", "m", "WMQ_TTL_FROM=1899999999000 WMQ_TTL="+life)
	}
	between := func(from, to int64) backlog { return backlogOf(s.Backlog(r.Queue("T"), from, to)) }
	r.Step("each message expires by its own TTL", func(t *testing.T) {
		require.Equal(t, between(0, 4), backlog{expired: 2, firstAlive: 1})
		require.Equal(t, between(1, 2), backlog{expired: 0, firstAlive: 1})
		require.DeepEqual(t, s.Describe("G", r.Queue("T"), 1), &remoting.Expiry{AtMs: s.now() + 1000})
	})
	r.Step("a shorter TTL of the topic applies at once", func(t *testing.T) {
		r.Topic("T", "+message.ttl=1s")
		require.Equal(t, between(0, 4), backlog{expired: 4, firstAlive: 4})
		r.Advance(1000)
		require.Equal(t, between(1, 3), backlog{expired: 2, firstAlive: 3})
	})
	r.Step("removing the topic's TTL revives messages", func(t *testing.T) {
		r.Topic("T", "-message.ttl")
		r.Put("T", "immortal", "")
		require.Equal(t, between(0, 5), backlog{expired: 3, firstAlive: 3})
		require.Equal(t, s.Describe("G", r.Queue("T"), 4), nil)
	})
	r.Step("a new message is counted", func(t *testing.T) {
		r.Put("T", "m", "WMQ_TTL_FROM=1 WMQ_TTL=1s")
		require.Equal(t, between(0, 6), backlog{expired: 4, firstAlive: 3})
	})
	r.Step("a recreated topic starts from zero", func(t *testing.T) {
		require.NoError(t, r.Store.DeleteTopic("T"))
		r.Put("T", "anew", "")
		require.Equal(t, between(0, 1), backlog{})
	})
	r.Step("deleting the topic drops its index", func(t *testing.T) {
		s.DeleteTopic("T")
		require.Equal(t, len(s.index.queues), 0)
	})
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
	r.Topics = require.Value(topic.New(topic.Options{Clock: r.Clock, Log: r.Log, Config: dir}))(t)
	r.Group("G", "+expired.to.dlq=true")
	s := open(r)
	require.Equal(t, s.Decide(&decide.Record{View: *r.Put("T", "m", "WMQ_TTL=1s WMQ_TTL_FROM=1"), Group: "G", Stored: "T"}), decide.LeaveOut)
	close(dir.turns)
	require.NoError(t, r.Topics.Flush())
	require.NoError(t, s.Close())
	var saved struct {
		TopicConfigTable map[string]struct{ TopicName string }
	}
	require.NoError(t, dir.Load("topics.json", &saved))
	require.Equal(t, saved.TopicConfigTable["%DLQ%G"].TopicName, "%DLQ%G", "the table saves the new topic")
}

func TestBacklog_ReadsALongQueueInStepsAndAgainAtEachEnd(t *testing.T) {
	r := rig.New(t)
	s := open(r)
	require.NoError(t, s.marks.add("T"))
	for n := range 3 * blockSize {
		r.Put("T", "m", fmt.Sprintf("WMQ_TTL_FROM=%d WMQ_TTL=%ds", s.now(), 1+n/(blockSize+1)))
	}
	q := r.Queue("T")
	r.Step("the count follows the clock across blocks", func(t *testing.T) {
		for _, want := range []int64{0, blockSize + 1, 2*blockSize + 2, 3 * blockSize} {
			require.Equal(t, backlogOf(s.Backlog(q, 0, q.Max())), backlog{expired: want, firstAlive: want})
			r.Advance(1000)
		}
	})
	r.Step("a background renewal reads every block", func(t *testing.T) {
		background := &queueIndex{renewing: true}
		s.renewAll(t.Context(), background, q, 0, q.Max())
		require.Equal(t, backlogOf(background.count(0, q.Max())), backlog{expired: 3 * blockSize, firstAlive: 3 * blockSize})
		require.False(t, background.renewing)
	})
}

func TestPromote_KnowsTheMarksAndTheLedgerOfItsMaster(t *testing.T) {
	r := rig.New(t)
	r.Group("G", "+expired.to.dlq=true")
	master, slave := open(r), open(r)
	require.NoError(t, master.marks.add("T"))
	slave.Arrived(store.Arrival{QueueID: int32(logstate.Expiring)})
	r.Step("nothing expires for the tools' group", func(t *testing.T) {
		require.Equal(t, slave.DeciderFor(subscription.ToolsGroup, "T", decide.Pull), nil)
	})
	r.Step("the master's ledger prevents second dead letters", func(t *testing.T) {
		v := r.Put("T", "m", "WMQ_TTL=1s WMQ_TTL_FROM=1")
		for _, s := range []*Service{master, slave} {
			for _, at := range []int64{4, 0, 1, 3} {
				s.DeciderFor("G", "T", decide.Pull).Decide(&decide.Record{View: *v, Group: "G", Stored: "T", Queue: int32(at % 2), Offset: at})
			}
			require.EqualSlices(t, r.Bodies("%DLQ%G"), []string{"m", "m", "m", "m"})
			slave.Recall(master.Ledger())
		}
	})
	r.Step("a promotion reads the unconfirmed marks too", func(t *testing.T) {
		r.LoseSlave()
		require.NoError(t, master.marks.add("unconfirmed"))
		require.NoError(t, slave.Promote())
		require.NoError(t, slave.marks.add("U"))
		require.True(t, slave.MayExpire("unconfirmed"))
	})
}
