package retries

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/internal/testing/rig/poprig"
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
		Store: r.Store, Appender: r.Appender, Park: r.Park, Topics: r.Topics, Groups: r.Groups, Offsets: r.Offsets, Pops: poprig.New(r),
		WireClock: r.Clock, Log: r.Log, Differences: r.Differences, RetryV2: func() bool { return false },
	}), m
}

func TestMove_CopiesEachRetryOnceWhateverTheStoreRefuses(t *testing.T) {
	rig.EachRefusal(t, func(r *rig.Rig) {
		s, m := open(r)
		r.Retry(func() error { return rig.Err(s.moveBatch(m)) })
		require.EqualSlices(r, r.Bodies(m.to("T")), []string{"a", "b"})
	})
}

func TestRetries_StayUntilTheirCopiesAreDurable(t *testing.T) {
	for want, spoil := range map[string]func(*rig.Rig){
		rig.Failed:       func(r *rig.Rig) { r.Disk.Broken.Store(true) },
		"being repaired": func(r *rig.Rig) { r.Damage(r.At(0), true) },
	} {
		for _, deletes := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, topic deleted=%t", want, deletes), func(t *testing.T) {
				r := rig.New(t)
				s, m := open(r)
				spoil(r)
				if deletes {
					require.ErrorMatches(t, s.DeleteTopic(m.from, func(string) error { return nil }), want)
				}
				require.ErrorMatches(t, rig.Err(s.moveBatch(m)), want)
				require.Equal(t, s.position("G", r.Queue(m.from)), 0)
			})
		}
	}
}

func TestRetries_FollowOnlyAGroupThatHasChangedItsType(t *testing.T) {
	type outcome struct {
		pullRetries []string
		movedToPop  bool
	}
	toPull := outcome{pullRetries: []string{"pulled", "a", "b"}}
	toPop := outcome{pullRetries: []string{"pulled"}, movedToPop: true}
	nowhere := outcome{pullRetries: []string{"pulled"}}
	for name, c := range map[string]struct {
		facts string
		want  outcome
	}{
		"an absent group keeps both kinds":                  {"", nowhere},
		"a group that pulls gets its pop retries":           {"pulls", toPull},
		"a subscriber of both topics gets its pop retries":  {"%RETRY%G T", toPull},
		"a subscriber without the origin topic gets none":   {"%RETRY%G pulls", nowhere},
		"a group in pop mode keeps its pop retries":         {"pulls popMode", nowhere},
		"a slave moves nothing":                             {"pulls slave", nowhere},
		"a group that pops gets its pull retries":           {"pops", toPop},
		"a held pop counts as popping":                      {"holdsT", toPop},
		"a subscriber of the retry topic keeps its retries": {"pops %RETRY%G", nowhere},
		"a group that pops and pulls keeps both kinds":      {"pops pulls popMode", nowhere},
		"a retry topic that is popped directly stays":       {"pops directly", nowhere},
		"retries that are being consumed stay":              {"pulls advances", nowhere},
	} {
		t.Run(name, func(t *testing.T) {
			r := rig.New(t)
			s, _ := open(r)
			has := func(fact string) bool { return slices.Contains(strings.Fields(c.facts), fact) }
			s.opts.Standby = func() bool { return has("slave") }
			s.opts.Subscribes = func(_, name string) bool { return has(name) }
			s.opts.InPopMode = func(_, _ string) bool { return has("popMode") }
			s.opts.HoldsPop = func(_, name string) bool { return has("holds" + name) }
			if has("directly") {
				_, _, err := s.opts.Pops.Acquire(pop.Key{Group: "G", Topic: "%RETRY%G"}, func() int64 { return 0 })
				require.NoError(t, err)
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
			assert.DeepEqual(t, outcome{pullRetries: r.Bodies("%RETRY%G"), movedToPop: s.hasRead("G", "%RETRY%G+T")}, c.want)
		})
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
	r.Step("retries without a topic or without room are parked", func(t *testing.T) {
		parked := r.Bodies(message.TopicParked)
		require.Len(t, parked, 3)
		require.EqualSlices(t, parked[:2], []string{"nameless", "missing"})
		require.Matches(t, parked[2], "^the message is too large")
	})
	r.Step("the last batch is copied too, without stale properties", func(t *testing.T) {
		last, _ := r.Queue(m.to("T")).Unit(batchSize - 1)
		require.Matches(t, string(r.At(last.CommitLogOffset).Properties), "^K.v.RETRY_TOPIC.T.ORIGIN_GROUP.G.?$")
	})
	r.Step("a retry from before its topic was recreated is parked", func(t *testing.T) {
		r.Put(m.from, "of an earlier topic", "RETRY_TOPIC=T")
		require.Value(r.Topics.Delete("T"))(t)
		r.Topic("T")
		s.follow(m)
		require.EqualSlices(t, r.Bodies(message.TopicParked)[3:], []string{"of an earlier topic"})
	})
}

func TestDeleteGroup_LeavesOthersTheirRetriesAndASuccessorNone(t *testing.T) {
	r := rig.New(t)
	s, m := open(r)
	r.Topic(m.from)
	r.Put(m.from, "last", "ORIGIN_GROUP=G_T")
	refuse := func(string) error { return rig.ErrFailed }
	r.Step("another group's unread retries are rescued before the removal", func(t *testing.T) {
		r.Offsets.Commit([]byte("G"), []byte(m.from), 0, 2)
		require.EqualError(t, s.DeleteGroup("G_T", refuse), rig.Failed)
		require.EqualSlices(t, r.Bodies(m.to("T")), []string{"b"})
		require.Equal(t, s.rescuing.Load(), nil)
		require.EqualSlices(t, s.Groups("T"), []string{"G"})
	})
	r.Step("a group that leaves a shared topic skips to its end", func(t *testing.T) {
		require.True(t, s.Leave("G", m.from))
		require.Equal(t, s.position("G", r.Queue(m.from)), 4)
	})
	r.Step("a topic is shared only if another group has an offset in it", func(t *testing.T) {
		r.Put("%RETRY%G_gone", "m", "")
		r.Offsets.Commit([]byte("G"), []byte("%RETRY%G_gone"), 0, 0)
		require.True(t, s.Shared("G_gone", "%RETRY%G_gone"))
		require.False(t, s.Shared("G_unread", "%RETRY%G_unread"))
	})
	r.Step("new retries avoid a topic that is being removed", func(t *testing.T) {
		r.Topic("U")
		require.Equal(t, s.PopTopic("G", "U"), "%RETRY%G_U")
		require.NoError(t, s.rescueAndRemove("%RETRY%G_U", func(string) error {
			require.Equal(t, s.PopTopic("G", "U"), "%RETRY%G+U")
			return nil
		}))
	})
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
		t.Run(fmt.Sprint("topic deleted=", deletes), func(t *testing.T) {
			r := rig.New(t)
			s, m := open(r)
			second := rig.Record(m.from, "c", "ORIGIN_GROUP=G")
			second.QueueID = 1
			r.Store.Put(second, nil)
			if deletes {
				require.NoError(t, s.DeleteTopic(m.from, func(string) error { return nil }))
				s.Leave("G", m.from)
			} else {
				s.follow(m)
			}
			require.EqualSlices(t, slices.Sorted(slices.Values(r.Bodies(m.to("T")))), []string{"a", "b", "c"})
			position, end := s.sumOffsets("G", m.from)
			require.Equal(t, position, 4)
			require.Equal(t, end, 4)
			require.Equal(t, r.Logged("skipping it"), 0)
		})
	}
}

func TestReadings_SplitANameAtEachInnerUnderscore(t *testing.T) {
	want := []owner{{group: "a_b_c_"}, {group: "a", topic: "b_c_"}, {group: "a_b", topic: "c_"}}
	require.EqualSlices(t, slices.Collect(readings("%RETRY%a_b_c_")), want)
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
