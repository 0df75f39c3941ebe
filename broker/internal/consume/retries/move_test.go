package retries

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
)

// open returns a service in whose topic %RETRY%G_T the group G has two pop retries, beside one of the group G_T.
func open(r *rig.Rig) (*Service, *move) {
	m := &move{group: "G", from: "%RETRY%G_T", origin: "T", to: func(string) string { return "%RETRY%G+T" }}
	r.Group("G_T")
	r.Put(m.from, "a", "ORIGIN_GROUP=G")
	r.Put(m.from, "foreign", "ORIGIN_GROUP=G_T")
	r.Put(m.from, "b", "ORIGIN_GROUP=G")
	r.Offsets.Commit([]byte("G"), []byte(m.from), 0, 0)
	return New(Options{
		Store: r.Store, Appender: r.Appender, Park: r.Park, Topics: r.Topics, Groups: r.Groups, Offsets: r.Offsets, Pops: r.Pops(),
		WireClock: r.Clock, Log: r.Log, Differences: r.Differences, RetryV2: func() bool { return false },
	}), m
}

func TestMove_CopiesEachRetryOnceWhateverTheStoreRefuses(t *testing.T) {
	rig.EachRefusal(t, func(r *rig.Rig) {
		s, m := open(r)
		r.Retry(func() error { return rig.Err(s.moveBatch(m)) })
		r.Is(r.Bodies(m.to("T")), "[a b]")
	})
}

func TestRetries_StayUntilTheirCopiesAreDurable(t *testing.T) {
	for want, spoil := range map[string]func(*rig.Rig){
		rig.Failed:       func(r *rig.Rig) { r.Disk.Broken.Store(true) },
		"being repaired": func(r *rig.Rig) { r.Damage(r.At(0), true) },
	} {
		for _, deletes := range []bool{false, true} {
			r := rig.New(t)
			s, m := open(r)
			spoil(r)
			if deletes {
				r.Says(s.DeleteTopic(m.from, func(string) error { return nil }), want)
			}
			r.Says(rig.Err(s.moveBatch(m)), want)
			r.Is(s.position("G", r.Queue(m.from)), 0)
		}
	}
}

func TestRetries_FollowOnlyAGroupThatHasChangedItsType(t *testing.T) {
	const toPull, toPop, nowhere = "[pulled a b] false", "[pulled] true", "[pulled] false"
	for facts, want := range map[string]string{
		"": nowhere, "pulls": toPull, "%RETRY%G T": toPull, "%RETRY%G pulls": nowhere, "pulls popMode": nowhere, "pulls slave": nowhere,
		"pops": toPop, "holdsT": toPop, "pops %RETRY%G": nowhere, "pops pulls popMode": nowhere, "pops directly": nowhere,
		"pulls advances": nowhere,
	} {
		r := rig.New(t)
		s, _ := open(r)
		has := func(fact string) bool { return slices.Contains(strings.Fields(facts), fact) }
		s.opts.Standby = func() bool { return has("slave") }
		s.opts.Subscribes = func(_, name string) bool { return has(name) }
		s.opts.InPopMode = func(_, _ string) bool { return has("popMode") }
		s.opts.HoldsPop = func(_, name string) bool { return has("holds" + name) }
		if has("directly") {
			_, _, err := s.opts.Pops.Acquire(pop.Key{Group: "G", Topic: "%RETRY%G"}, func() int64 { return 0 })
			r.Must(err)
		}
		r.Put("%RETRY%G", "pulled", "RETRY_TOPIC=T")
		s.Arrived("%RETRY%G")
		s.Arrived("%RETRY%G_T")
		s.pass(0, new(due.Plan))
		for fact, ask := range map[string]func(string){"pops": s.Popping, "pulls": s.PullingRetries} {
			if has(fact) {
				ask("G")
			}
		}
		if has("advances") {
			r.Offsets.Commit([]byte("G"), []byte("%RETRY%G_T"), 0, 1)
		}
		s.pass(lookEveryMs, new(due.Plan))
		assert.Equal(t, fmt.Sprint(r.Bodies("%RETRY%G"), s.hasRead("G", "%RETRY%G+T")), want, facts)
	}
}

func TestMove_TakesSeveralBatchesAndParksWhatCannotGo(t *testing.T) {
	r := rig.New(t)
	s, m := open(r)
	m.from, m.origin = "%RETRY%G", ""
	r.Put(m.from, "nameless", "")
	r.Put(m.from, "missing", "RETRY_TOPIC=missing")
	r.Put(m.from, "full", "RETRY_TOPIC=T K="+strings.Repeat("v", message.MaxPropertiesLength-20))
	for range batchSize {
		r.Put(m.from, "m", "RETRY_TOPIC=T ORIGIN_GROUP=H DELAY=3 __WMQ_SRC=1 "+message.PropertyJob+"=1 K=v")
	}
	s.follow(m)
	r.Says(r.Bodies(message.TopicParked), "nameless missing the message is too large")
	last, _ := r.Queue(m.to("T")).Unit(batchSize - 1)
	r.Says(string(r.At(last.CommitLogOffset).Properties), "^K.v.RETRY_TOPIC.T.ORIGIN_GROUP.G.?$")
	r.Put(m.from, "of an earlier topic", "RETRY_TOPIC=T")
	rig.Made(r.Topics.Delete("T"))
	r.Topic("T")
	s.follow(m)
	r.Says(r.Bodies(message.TopicParked), "of an earlier topic")
}

func TestDeleteGroup_LeavesOthersTheirRetriesAndASuccessorNone(t *testing.T) {
	r := rig.New(t)
	s, m := open(r)
	r.Topic(m.from)
	r.Put(m.from, "last", "ORIGIN_GROUP=G_T")
	refuse := func(string) error { return rig.ErrFailed }
	r.Offsets.Commit([]byte("G"), []byte(m.from), 0, 2)
	r.Is(s.DeleteGroup("G_T", refuse), rig.Failed)
	r.Is(r.Bodies(m.to("T")), "[b]")
	r.Is(s.rescuing.Load(), nil)
	r.Is(s.Groups("T"), "[G]")
	r.Is(s.Leave("G", m.from), true)
	r.Is(s.position("G", r.Queue(m.from)), 4)
	r.Put("%RETRY%G_gone", "m", "")
	r.Offsets.Commit([]byte("G"), []byte("%RETRY%G_gone"), 0, 0)
	r.Is(s.Shared("G_gone", "%RETRY%G_gone"), true)
	r.Is(s.Shared("G_unread", "%RETRY%G_unread"), false)
	r.Topic("U")
	r.Is(s.PopTopic("G", "U"), "%RETRY%G_U")
	r.Must(s.rescueAndRemove("%RETRY%G_U", func(string) error {
		r.Is(s.PopTopic("G", "U"), "%RETRY%G+U")
		return nil
	}))
}

func TestIsForeign_OnlyIfTheRecordShowsAnotherGroup(t *testing.T) {
	for props, want := range map[string]bool{
		"": false, "RETRY_TOPIC=TT": false, "RETRY_TOPIC=U": true, "RETRY_TOPIC=U 1ST_POP_TIME=1": false, "ORIGIN_GROUP=G_T": false,
		"REAL_TOPIC=%RETRY%G_TT": false, "REAL_TOPIC=%RETRY%G_TT RETRY_TOPIC=TT ORIGIN_GROUP=G": true, "ORIGIN_GROUP=G RETRY_TOPIC=U": false,
	} {
		assert.Equal(t, IsForeign(&message.View{Topic: []byte("%RETRY%G_TT"), Properties: rig.Props(props)}, "G"), want, props)
	}
}

func TestRetries_OfEveryQueueAreMovedRescuedOrLeft(t *testing.T) {
	for _, deletes := range []bool{false, true} {
		r := rig.New(t)
		s, m := open(r)
		second := rig.Record(m.from, "c", "ORIGIN_GROUP=G")
		second.QueueID = 1
		r.Store.Put(second, nil)
		if deletes {
			r.Must(s.DeleteTopic(m.from, func(string) error { return nil }))
			s.Leave("G", m.from)
		} else {
			s.follow(m)
		}
		r.Is(slices.Sorted(slices.Values(r.Bodies(m.to("T")))), "[a b c]")
		r.Is(fmt.Sprint(s.sumOffsets("G", m.from)), "4 4")
		r.Is(r.Logged("skipping it"), 0)
	}
	rig.Check(t).Is(slices.Collect(readings("%RETRY%a_b_c_")), "[{a_b_c_ } {a b_c_} {a_b c_}]")
}

func TestReadAs_PrefersADeadLettersNoteThenTheTopicThenALightQueue(t *testing.T) {
	r := rig.New(t)
	s, _ := open(r)
	const queues = "INNER_MULTI_DISPATCH=%LMQ%a,%LMQ%b"
	r.Put("T", "m", queues)
	for _, c := range []struct{ begins, stored, noted, want string }{
		{"U", "%DLQ%G", "%LMQ%stranger", "T"}, {"%LMQ%b", "%DLQ%H", "%LMQ%a", "%LMQ%b"}, {"T", "%DLQ%G", "%LMQ%a", "%LMQ%a"}, {"T", "T", "%LMQ%a", "T"},
	} {
		r.Offsets.Commit([]byte("G"), []byte(c.begins), 0, 0)
		v := &message.View{Topic: []byte(c.stored), Properties: rig.Props(queues + " WMQ_READ_FROM=" + c.noted)}
		assert.Equal(t, s.ReadAs("G", "T", v), c.want, c)
	}
}
