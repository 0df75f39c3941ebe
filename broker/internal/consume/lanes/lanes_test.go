package lanes

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/internal/testing/rig/poprig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// open returns a service in which L is the open lane x of G, which reads T.
func open(r *rig.Rig) *Service {
	s := New(Options{
		Store: r.Store, Appender: r.Appender, Park: r.Park, Topics: r.Topics, Groups: r.Groups, Offsets: r.Offsets, Pops: poprig.New(r),
		Clients: r.Clients(), Polls: r.Polls(), Clock: r.Clock, WireClock: r.Clock, Log: r.Log,
		DelayedIn: func([]string) map[string]int64 { return nil },
	})
	r.Offsets.Commit([]byte("G"), []byte("T"), 0, 0)
	r.Group("L", "+lane.of=G", "+lane.name=x")
	require.NoError(r, s.Changed("L"))
	return s
}

func newLane(t *testing.T) (*rig.Rig, *Service) {
	r := rig.New(t)
	return r, open(r)
}

func (s *Service) closeLane(r *rig.Rig) {
	r.Group("L", "+lane.state=closed")
	s.changed.Store("L", nil)
}

// putRetry stores the retry of a message that L has failed to consume once.
func putRetry(r *rig.Rig, body, props string) *decide.Record {
	rec := rig.Record("%RETRY%L", body, props)
	rec.ReconsumeTimes = 1
	res, _, err := r.Appender.Put(rec, appender.FromScheduler, nil)
	require.NoError(r, err)
	return &decide.Record{View: *r.At(res.CommitLogOffset), Stored: rec.Topic}
}

// work runs a pass and returns what health says.
func (s *Service) work() error {
	s.pass(s.opts.Clock.NowMillis(), new(due.Plan))
	if result := s.Check(); result.State != health.Up {
		return errors.New(result.Reason)
	}
	return nil
}

func TestHandOver_CopiesEachMessageOnceWhateverTheStoreRefuses(t *testing.T) {
	rig.EachRefusal(t, func(r *rig.Rig) {
		s := open(r)
		r.Put("T", "a", "WMQ_LANE=x")
		r.Put("T", "b", "WMQ_LANE=x")
		r.Put("%RETRY%L", "retry", "RETRY_TOPIC=T")
		r.Offsets.Pulled([]byte("L"), []byte("T"), 0, 1) // by a member that has left
		r.Advance(absentMs)
		s.closeLane(r)
		r.Retry(s.work)
		require.EqualSlices(r, r.Bodies("T"), []string{"a", "b", "retry", "a", "b"})
		require.Equal(r, s.rowOf("L").HandedOver, 3)
	})
}

func TestHandOver_WaitsForARepairAndParksWhatCannotGo(t *testing.T) {
	r, s := newLane(t)
	damage := r.Damage(r.Put("T", "damaged", "WMQ_LANE=x"), true)
	r.Put("T", "m", "WMQ_LANE=x")
	s.closeLane(r)
	r.Step("a record under repair blocks the hand-over", func(t *testing.T) {
		require.ErrorContains(t, s.work(), "being repaired")
	})
	r.Store.GiveUp(damage)
	r.Topic("U")
	r.Put("%RETRY%L", "missing", "RETRY_TOPIC=missing")
	r.Put("%RETRY%L", "foreign", "RETRY_TOPIC=U")
	r.Put("%RETRY%L", "unverified", "RETRY_TOPIC=T WMQ_UNVERIFIED=stranger")
	require.NoError(t, s.work())
	r.Step("the message behind a lost record is handed over", func(t *testing.T) {
		require.EqualSlices(t, r.Bodies("T"), []string{"m", "m"})
	})
	r.Step("retries without a valid origin are parked", func(t *testing.T) {
		require.EqualSlices(t, r.Bodies(message.TopicParked), []string{"missing", "foreign", "unverified"})
	})
	r.Step("the lost record is logged", func(t *testing.T) {
		require.Equal(t, r.Logged("skipping it"), 1)
	})
}

func TestRows_CountOnlyIfTheyAreDurableAndWhole(t *testing.T) {
	r, s := newLane(t)
	r.Step("a malformed row is reported and ignored", func(t *testing.T) {
		r.Put(message.TopicLanes, `{"group":"L","spans":1}`, "")
		require.ErrorContains(t, s.work(), "is corrupt")
		require.EqualSlices(t, s.OpenTopics("L"), []string{"T"})
	})
	r.Step("a close that cannot be flushed fails and stops the lane's reads", func(t *testing.T) {
		unread := marked(r, "T", "m")
		s.closeLane(r)
		r.Disk.Broken.Store(true)
		require.ErrorMatches(t, s.Changed("L"), "code 14: .*"+rig.Failed)
		require.ErrorContains(t, s.work(), rig.Failed)
		require.Equal(t, s.Decider("L", "T").Decide(unread), decide.Stop)
	})

	r = rig.New(t)
	s = open(r)
	record := &decide.Record{View: *r.Put("T", "m", "WMQ_LANE=x"), Stored: "T"}
	r.LoseSlave()
	s.closeLane(r)
	r.Step("a close that no slave confirms stops the lane's reads", func(t *testing.T) {
		require.ErrorContains(t, s.reconcileAll(rig.Ended()), "not confirmed")
		require.Equal(t, s.Decider("L", "T").Decide(record), decide.Stop) // the close may yet come into force
		require.True(t, s.stopped[s.groups.Get("L")])
	})
	r.Step("waking the stopped readers lifts the bar", func(t *testing.T) {
		s.wakeStopped()
		require.False(t, s.groups.Get("L").barred)
	})
}

func TestIdleTime_BeginsAnewWithAnOpeningAReadAndANewMaster(t *testing.T) {
	r, s := newLane(t)
	for i, c := range []struct {
		name  string
		renew func()
	}{
		{name: "a read restarts the idle time", renew: func() { s.Reading("L", "T") }},
		{name: "a new master restarts it", renew: s.lead},
		{name: "an opening restarts it"},
	} {
		r.Step(c.name, func(t *testing.T) {
			r.Group("L", "+lane.state=open", "+lane.idle=1m")
			require.NoError(t, s.Changed("L"))
			if c.renew != nil {
				r.Advance(1000)
				c.renew()
			}
			for _, ms := range []int64{59_999, 1} {
				require.Equal(t, r.Logged("has no member"), i)
				r.Advance(ms)
				require.NoError(t, s.work())
			}
			require.True(t, s.Idle("L", "T"))
		})
	}
}

func TestClose_AMemberMayFinishWhatItHoldsUntilItsTimeEnds(t *testing.T) {
	for name, c := range map[string]struct {
		waitMs int64
		event  func(*Service)
	}{
		"same master": {waitMs: absentMs, event: func(*Service) {}},
		"new master":  {waitMs: graceMs, event: (*Service).lead},
	} {
		t.Run(name, func(t *testing.T) {
			r := rig.New(t)
			s := open(r)
			held := &decide.Record{View: *r.Put("T", "m", "WMQ_LANE=x"), Stored: "T"}
			require.Equal(t, s.Decider("L", "T").Decide(held), decide.Take)
			s.closeLane(r)
			c.event(s)
			require.NoError(t, s.work())
			r.Step("within the time the member may pull the message again", func(t *testing.T) {
				r.Advance(c.waitMs - 1)
				require.NoError(t, s.work())
				require.Equal(t, s.DeciderFor("L", "T", decide.Pull).Decide(held), decide.Take)
				require.Equal(t, s.DeciderFor("L", "T", decide.PopInOrder).Decide(held), decide.Stop)
				require.False(t, s.Idle("L", "T"))
			})
			r.Step("after the time the message is handed over", func(t *testing.T) {
				r.Advance(1)
				require.NoError(t, s.work())
				require.EqualSlices(t, r.Bodies("T"), []string{"m", "m"})
				require.Equal(t, s.DeciderFor("L", "T", decide.Pull).Decide(held), decide.Stop)
				require.Equal(t, s.DeciderFor("L", "T", decide.Pop).Decide(held), decide.LeaveOut)
			})
		})
	}
}

func TestRetries_BelongToTheirGroup(t *testing.T) {
	for name, want := range map[string]bool{
		"%RETRY%L": true, "%RETRY%L_T": true, "%RETRY%L+T": true, "%RETRY%L2": false, "%RETRY%_T": false, "L": false,
	} {
		require.Equal(t, isRetryOf(name, "L"), want, name)
	}
}

// marked stores a message of the lane x.
func marked(r *rig.Rig, stored, body string) *decide.Record {
	return &decide.Record{View: *r.Put(stored, body, "WMQ_LANE=x RETRY_TOPIC=T"), Stored: stored}
}

func (s *Service) edit(r *rig.Rig, group string, edits ...string) {
	r.Group(group, edits...)
	require.NoError(r, s.Changed(group))
}

func (s *Service) claimsOn(m *decide.Record) []lane.Claim {
	return s.List(lane.Query{Message: &lane.Message{Topic: m.Stored, Lane: "x", LogOffset: m.CommitLogOffset}}).Claims
}

func TestLane_FromItsOpeningUntilItsRowIsGone(t *testing.T) {
	r := rig.New(t)
	before := marked(r, "T", "before")
	s := open(r)
	done, held, unread := marked(r, "T", "done"), marked(r, "T", "held"), marked(r, "T", "unread")
	unlisted := marked(r, "U", "m")
	r.Step("an open lane takes its messages", func(t *testing.T) {
		require.Equal(t, s.Decider("L", "T").Decide(held), decide.Take)
		require.Equal(t, s.Decider("L", "T").Decide(done), decide.Take)
	})
	r.Step("it takes nothing from light queues and leaves system topics alone", func(t *testing.T) {
		require.Equal(t, s.Decider("L", "%LMQ%q").Decide(&decide.Record{View: held.View, Stored: "%LMQ%q"}), decide.LeaveOut)
		require.Equal(t, s.Decider("L", message.TopicSchedule), nil)
		require.True(t, s.Withheld("L", "%LMQ%q")(&held.View))
	})
	r.Step("messages from before the opening are withheld", func(t *testing.T) {
		require.True(t, s.Withheld("L", "T")(&before.View))
	})
	r.Step("an open lane hands nothing over", func(t *testing.T) {
		require.False(t, s.HandsOver("L"))
		require.False(t, s.HandsOver("G"))
	})
	r.Step("the base's lite pops and retries are not filtered", func(t *testing.T) {
		require.Equal(t, s.DeciderFor("G", "T", decide.PopLite), nil)
		require.Equal(t, s.Decider("G", "%RETRY%G"), nil)
	})
	r.Step("the lane starts at its opening, in its own topics only", func(t *testing.T) {
		require.Equal(t, s.StartOf("L", r.Queue(message.TopicLanes)), offset.None)
		require.Equal(t, s.committed("L", r.Queue("T")), 1)
	})
	r.Step("an open lane does not hold its retry topic", func(t *testing.T) {
		require.NoError(t, s.Holds("%RETRY%L"))
	})
	r.Offsets.Commit([]byte("L"), []byte("T"), 0, 2)

	s.edit(r, "L", "-lane.of", "-lane.name")
	after := marked(r, "T", "after")
	r.Offsets.Commit([]byte("G"), []byte("U"), 0, 0)
	r.Step("a former lane gets only what it holds and what is new", func(t *testing.T) {
		for m, want := range map[*decide.Record]decide.Decision{done: decide.LeaveOut, held: decide.Take, unread: decide.LeaveOut, after: decide.Take} {
			assert.Equal(t, s.DeciderFor("L", "T", decide.Pull).Decide(m), want, "%s", m.Body)
			assert.Equal(t, s.Withheld("L", "T")(&m.View), m != after, "%s", m.Body)
		}
	})
	r.Step("a former lane is closing and holds its retry topic", func(t *testing.T) {
		require.DeepEqual(t, s.List(lane.Query{Count: true}).Lanes, []lane.Status{{Group: "L", Base: "G", Name: "x", State: lane.Closing, Former: true, Waiting: 2}})
		require.True(t, s.HandsOver("L"))
		require.ErrorContains(t, s.Holds("%RETRY%L"), "former lane L")
		require.NoError(t, s.Holds("L"))
		require.Len(t, s.OpenTopics("L"), 0)
	})

	r.Step("unfinished messages are handed over", func(t *testing.T) {
		r.Advance(renewMs)
		require.NoError(t, s.work())
		require.EqualSlices(t, r.Bodies("T"), []string{"before", "done", "held", "unread", "after", "held", "unread"})
	})
	r.Step("only messages of the open period are claimed", func(t *testing.T) {
		require.DeepEqual(t, s.claimsOn(held), []lane.Claim{{Group: "L", Base: "G", Closed: true, Settled: true}})
		require.Len(t, slices.Concat(s.claimsOn(before), s.claimsOn(after), s.claimsOn(unlisted)), 0)
	})
	r.Step("after the hand-over the group is an ordinary one", func(t *testing.T) {
		require.False(t, s.Idle("L", "T"))
		require.Equal(t, s.Decider("L", "T"), nil)
		require.NoError(t, s.Holds("%RETRY%L"))
	})

	r.Step("the row is dropped with the last of its messages", func(t *testing.T) {
		require.NoError(t, r.Store.Hide(map[string]int64{"T": r.Store.LogEnd()}))
		marked(r, "T", "later")
		r.Advance(renewMs)
		require.NoError(t, s.work())
		require.Equal(t, rig.PinOf(s.Pinned()), rig.Pin{Offset: 0, Held: false})
		require.Equal(t, s.Decider("G", "T"), nil)
	})
}

func TestOpening_ReportsEachRefusalAndCoversOnlyItsOwnTopics(t *testing.T) {
	rig.EachRefusal(t, func(r *rig.Rig) {
		s := open(r)
		r.Topic("U")
		marked(r, "U", "the base's")
		s.edit(r, "L", "+lane.state=closed")
		r.Group("L", "+lane.state=open", "+lane.idle=1s")
		s.changed.Store("L", nil)
		r.Retry(func() error {
			s.Await(map[string][]string{"L": {"U", "%DLQ%G"}, "unknown": {"U"}})
			return s.work()
		})
		r.Step("the lane opens for awaited topics, but not for dead letters", func(t *testing.T) {
			require.EqualSlices(t, slices.Sorted(slices.Values(s.OpenTopics("L"))), []string{"T", "U"})
		})
		r.Step("an earlier message of a new topic is not handed over", func(t *testing.T) {
			require.EqualSlices(t, r.Bodies("U"), []string{"the base's"})
		})
		r.Step("the list shows how long the lane has had no member", func(t *testing.T) {
			r.Advance(1000)
			require.DeepEqual(t, s.List(lane.Query{}).Lanes, []lane.Status{{Group: "L", Base: "G", Name: "x", State: lane.Open, IdleMs: 1000, AbsentMs: 1000}})
		})
		r.Step("a refused close of an idle lane is reported", func(t *testing.T) {
			r.Store.Seal(rig.ErrFailed)
			require.ErrorContains(t, s.work(), rig.Failed)
		})
	})
}

func TestRows_FollowTheAttributesAtANewMasterAndPinTheOldest(t *testing.T) {
	for _, state := range []string{lane.Open, lane.Closed} {
		t.Run(state, func(t *testing.T) {
			r := rig.New(t)
			s := open(r)
			s.edit(r, "M", "+lane.of=G", "+lane.name=y", "+lane.state="+state)
			s.standby.Store(true)
			s.edit(r, "M", "-lane.of", "-lane.name", "-lane.state")
			s.edit(r, "M", "+lane.of=G", "+lane.name=a", "+lane.state="+state)
			s.edit(r, "N", "+lane.of=G", "+lane.name=b")
			r.Step("a slave changes no row", func(t *testing.T) {
				require.Equal(t, s.rowOf("M").Name, "y")
			})
			r.Step("a new master applies the attributes", func(t *testing.T) {
				require.NoError(t, s.Promote())
				require.NoError(t, s.work())
				got := s.List(lane.Query{}).Lanes
				require.EqualSlices(t, lists.Map(got, func(l lane.Status) string { return l.Name }), []string{"a", "b", "x"})
				require.Equal(t, got[0].State, state)
			})
			r.Step("the list can be limited to a group", func(t *testing.T) {
				require.Len(t, s.List(lane.Query{Group: "M"}).Lanes, 1)
			})
			r.Step("the oldest row pins the log", func(t *testing.T) {
				for range 50 { // the rows have no order
					require.Equal(t, rig.PinOf(s.Pinned()), rig.Pin{Offset: 0, Held: true})
				}
			})
		})
	}
}

func TestHandOver_DropsWhereARetryHasWaitedAndRaisesOnlyPastCopies(t *testing.T) {
	r, s := newLane(t)
	const stored = "%RETRY%L+T"
	r.Put(stored, "m", "K=v RETRY_TOPIC=T ORIGIN_GROUP=L DELAY=3 POP_CK=1 TRAN_MSG=true __WMQ_SRC=1")
	r.Offsets.Pulled([]byte("L"), []byte(stored), 0, 1)
	s.edit(r, "L", "+lane.state=closed")
	r.Advance(absentMs)
	r.Step("the offset stays before a retry that is not copied yet", func(t *testing.T) {
		require.NoError(t, s.cutFinished(t.Context(), s.groups.Get("L"), r.Clock.NowMillis(), new(due.Plan)))
		s.followProgress(s.groups.Get("L"))
		require.Equal(t, s.committed("L", r.Queue(stored)), offset.None)
		require.Equal(t, s.Raise([]byte("L"), []byte(stored), 0, 0), 0)
	})
	r.Step("the offset moves past a copied retry", func(t *testing.T) {
		require.NoError(t, s.work())
		require.Equal(t, s.committed("L", r.Queue(stored)), 1)
		require.Equal(t, s.Raise([]byte("L"), []byte(stored), 0, 5), 5)
		require.False(t, s.Idle("L", stored))
	})
	r.Step("the copy has none of the retry's properties", func(t *testing.T) {
		u, _ := r.Queue("T").Unit(0)
		require.Matches(t, string(r.At(u.CommitLogOffset).Properties), `^__WMQ_FOR.G.__WMQ_LEFT.L \S+ 0 \d+.K.v.WMQ_TTL_FROM.1900000000000.?$`)
	})
}

func TestClose_HandsOverNothingThatABroadcastHasGot(t *testing.T) {
	r, s := newLane(t)
	beat := &client.Beat{ClientID: "c", Consumers: []client.Consumer{{Group: "L", MessageModel: client.Broadcasting}}}
	s.opts.Clients.Heartbeat(rig.Exchange(remoting.Command{}).Conn, beat)
	s.edit(r, "L", "+lane.idle=1s")
	r.Advance(1000)
	require.NoError(t, s.work()) // a lane with a member is not idle
	require.Equal(t, s.Decider("L", "T").Decide(marked(r, "T", "m")), decide.Take)
	s.closeLane(r)
	require.NoError(t, s.work())
	require.DeepEqual(t, s.List(lane.Query{}).Lanes, []lane.Status{{Group: "L", Base: "G", Name: "x", State: lane.Closed, Members: 1, IdleMs: 1000}})
}

func TestRecovery_CountsACopyForItsOwnLaneAndSpan(t *testing.T) {
	state := row{Group: "L", Spans: []span{{From: 0, To: 10, Done: true}, {From: 10, To: 20}, {From: 20, To: 30}}}
	for from, counts := range map[string]bool{"L T 3 5": false, "L T 3 12": true, "L T 3 10": true, "M T 3 15": false, "L T 3 30": false} {
		assert.Equal(t, new(Service).account(&state, []byte(from)), counts, from)
	}
	assert.DeepEqual(t, state.Spans[1].Left, []leftover{{queueKey: queueKey{"T", 3}, Held: 10, Given: 10, Cut: true, Next: 13}})
}

func TestClose_EndsAlthoughAHeldTopicIsDeletedAndOutlastsARelease(t *testing.T) {
	r, s := newLane(t)
	s.Decider("L", "T").Decide(marked(r, "T", "m"))
	s.edit(r, "L", "-lane.of", "-lane.name")
	s.edit(r, "L", "+lane.of=G", "+lane.name=x", "+lane.state=closed")
	require.NoError(t, r.Store.DeleteTopic("T"))
	r.Step("a deleted topic leaves nothing to hand over", func(t *testing.T) {
		require.NoError(t, s.cutFinished(t.Context(), s.groups.Get("L"), 0, new(due.Plan)))
		require.True(t, s.rowOf("L").retired())
	})
	r.Step("the base can be deleted only after the hand-over", func(t *testing.T) {
		require.ErrorContains(t, s.MayDelete("G"), "still handing over")
		require.NoError(t, s.work())
		require.NoError(t, s.MayDelete("G"))
	})
}

func TestLoop_TriesAFailedHandOverAgain(t *testing.T) {
	r, s := newLane(t)
	s.edit(r, "L", "+lane.state=closed")
	marked(r, "%RETRY%L", "m")
	r.Store.Seal(rig.ErrFailed)
	s.Start()
	await.Until(t, "the failure", func() bool { return s.Check().State == health.Degraded })
	require.Value(s.Settle(t.Context()))(t)
	r.Store.Seal(nil)
	r.Advance(retryMs)
	await.Until(t, "the next attempt", func() bool { return s.Check().State == health.Up })
	require.NoError(t, s.Close())
	require.EqualSlices(t, r.Bodies("T"), []string{"m"})
}

func TestHandOver_ParksAMessageOnceWhateverTheStoreRefuses(t *testing.T) {
	rig.EachRefusal(t, func(r *rig.Rig) {
		s := open(r)
		r.Put("%RETRY%L", "m", "RETRY_TOPIC=missing")
		s.closeLane(r)
		r.Retry(s.work)
		require.EqualSlices(r, r.Bodies(message.TopicParked), []string{"m"})
		require.Equal(r, s.rowOf("L").HandedOver, 0)
	})
}

func TestRows_AreAwaitedWhileTheyAreRepaired(t *testing.T) {
	r, s := newLane(t)
	damage := r.Damage(r.Put(message.TopicLanes, `{"group":"L"}`, ""), true)
	m := marked(r, "T", "m")
	r.Step("messages of a lane wait for the repair", func(t *testing.T) {
		require.ErrorContains(t, s.work(), "being repaired")
		require.Equal(t, s.Decider("L", "T").Decide(m), decide.Stop)
		require.Equal(t, s.Decider("G", "T").Decide(m), decide.Stop)
	})
	r.Step("a message without a lane does not wait", func(t *testing.T) {
		require.Equal(t, s.Decider("G", "T").Decide(&decide.Record{Stored: "T"}), decide.Take)
	})
	r.Step("a lost row is reported and the previous one applies", func(t *testing.T) {
		r.Store.GiveUp(damage)
		require.ErrorContains(t, s.work(), "check the lanes")
		require.Equal(t, s.Decider("L", "T").Decide(m), decide.Take)
	})
}

func TestRow_DoesNotGrowWithItsOpenings(t *testing.T) {
	r, s := newLane(t)
	first := marked(r, "T", "m")
	for range 3 * archiveSpans {
		s.edit(r, "L", "+lane.state=closed")
		s.edit(r, "L", "+lane.state=open")
		require.NoError(t, s.work())
	}
	s = open(r)
	r.Step("finished spans leave the row", func(t *testing.T) {
		require.Len(t, s.rowOf("L").Spans, 1)
		require.Len(t, s.List(lane.Query{}).Lanes, 1)
	})
	r.Step("an archived span still claims its messages", func(t *testing.T) {
		require.Equal(t, s.Decider("G", "T").Decide(first), decide.LeaveOut)
		require.DeepEqual(t, s.claimsOn(first), []lane.Claim{{Group: "L", Base: "G", Closed: true, Settled: true}})
	})
	r.Step("the archive is dropped with its messages", func(t *testing.T) {
		require.NoError(t, r.Store.DeleteTopic("T"))
		require.NoError(t, s.work())
		require.Equal(t, s.groups.Len(), 1)
	})
}

func TestLane_ThatWasNeverOpenHereHandsOverItsRetries(t *testing.T) {
	r, s := newLane(t)
	marked(r, "%RETRY%M", "consumed")
	r.Offsets.Commit([]byte("M"), []byte("%RETRY%M"), 0, 1)
	s.edit(r, "M", "+lane.of=G", "+lane.name=x", "+lane.state=closed")
	marked(r, "%RETRY%M", "pulled")
	marked(r, "%RETRY%M+T", "popped")
	r.Put("%RETRY%M_T", "of another group", "RETRY_TOPIC=T ORIGIN_GROUP=M_T")
	require.NoError(t, s.work())
	require.EqualSlices(t, r.Bodies("T"), []string{"pulled", "popped"})
}

func TestRelease_FreesTheTopicsWhileRetriesStillWait(t *testing.T) {
	r := rig.New(t)
	r.Put("U", "old", "")
	s := open(r)
	s.opts.DelayedIn = func([]string) map[string]int64 { return map[string]int64{"%RETRY%L": 1} }
	retry := marked(r, "%RETRY%L", "m")
	s.edit(r, "L", "-lane.of", "-lane.name")
	require.NoError(t, s.work())
	r.Step("a waiting retry is left to the base", func(t *testing.T) {
		require.Equal(t, s.Decider("L", "%RETRY%L").Decide(retry), decide.LeaveOut)
	})
	r.Step("a later retry goes to the base only if its original was the lane's", func(t *testing.T) {
		stranger := netip.MustParseAddrPort("127.0.0.1:1")
		for props, want := range map[string]decide.Decision{
			"WMQ_LANE=x ORIGIN_MESSAGE_ID=" + string(message.AppendOffsetID(nil, rig.Host, 0)): decide.LeaveOut,
			"WMQ_LANE=y ORIGIN_MESSAGE_ID=" + string(message.AppendOffsetID(nil, rig.Host, 0)): decide.Take,
			"WMQ_LANE=x ORIGIN_MESSAGE_ID=" + string(message.AppendOffsetID(nil, stranger, 0)): decide.Take,
		} {
			assert.Equal(t, s.Decider("L", "%RETRY%L").Decide(putRetry(r, "later", props)), want, props)
		}
	})
	r.Step("other topics are read as by an ordinary group", func(t *testing.T) {
		assert.Equal(t, s.StartOf("L", r.Queue("U")), offset.None)
		assert.Equal(t, s.Decider("L", "U"), nil)
	})

	r.Step("the former lane can be a base itself", func(t *testing.T) {
		r.Offsets.Commit([]byte("L"), []byte("T"), 0, 0)
		s.edit(r, "M", "+lane.of=L", "+lane.name=x")
		require.Equal(t, s.Decider("L", "T").Decide(marked(r, "T", "m")), decide.LeaveOut)
	})
}

// A former lane keeps its offsets, so only its row remembers that the base has got a retry.
func TestRelease_KeepsItsRowWhileAHandedOverRetryIsStored(t *testing.T) {
	release := func(t *testing.T, deleted ...string) (*rig.Rig, *Service, *decide.Record) {
		r, s := newLane(t)
		retry := putRetry(r, "m", "WMQ_LANE=x RETRY_TOPIC=T")
		s.edit(r, "L", "-lane.of", "-lane.name")
		require.NoError(t, s.work())
		require.EqualSlices(t, r.Bodies("T"), []string{"m"})
		for _, name := range deleted {
			require.NoError(t, r.Store.DeleteTopic(name))
		}
		r.Advance(renewMs)
		require.NoError(t, s.work())
		return r, s, retry
	}
	t.Run("a later opening does not repeat the retry", func(t *testing.T) {
		r, s, retry := release(t, "T")
		s.edit(r, "L", "+lane.of=G", "+lane.name=x")
		assert.Equal(t, s.Decider("L", "%RETRY%L").Decide(retry), decide.LeaveOut)
	})
	t.Run("the row goes with the retry", func(t *testing.T) {
		_, s, _ := release(t, "T", "%RETRY%L")
		assert.Equal(t, s.rowOf("L"), nil)
	})
}

func TestHandOver_CoversEachLaneAndTopicAfterARestart(t *testing.T) {
	rig.EachRefusal(t, func(r *rig.Rig) {
		r.Topic("U")
		r.Offsets.Commit([]byte("G"), []byte("U"), 0, 0)
		before := open(r)
		before.edit(r, "M", "+lane.of=G", "+lane.name=y")
		for _, stored := range []string{"T", "U"} {
			before.Decider("L", stored).Decide(marked(r, stored, "held"))
			r.Put(stored, "base", "")
			r.Put(stored, "y", "WMQ_LANE=y")
		}
		s := open(r)
		s.Recall(before.Given())
		r.Step("each lane counts its messages in both topics", func(t *testing.T) {
			waiting := lists.Map(s.List(lane.Query{Count: true}).Lanes, func(l lane.Status) int64 { return l.Waiting })
			require.EqualSlices(t, waiting, []int64{2, 2})
		})
		r.Step("unread messages are handed over before held ones", func(t *testing.T) {
			r.Group("L", "+lane.state=closed")
			r.Group("M", "+lane.state=closed")
			r.Retry(func() error { return cmp.Or(s.Changed("L", "M"), s.work()) })
			r.Advance(absentMs)
			require.NoError(t, s.work())
			for _, stored := range []string{"T", "U"} {
				require.EqualSlices(t, r.Bodies(stored), []string{"held", "base", "y", "y", "held"})
			}
		})
		r.Step("each lane counts what it has handed over", func(t *testing.T) {
			handed := lists.Map(s.List(lane.Query{}).Lanes, func(l lane.Status) int64 { return l.HandedOver })
			require.EqualSlices(t, handed, []int64{2, 2})
		})
	})
}

func TestHandOver_GoesOnAfterAFullPassAndRenewsOldRows(t *testing.T) {
	r, s := newLane(t)
	s.edit(r, "M", "+lane.of=G", "+lane.name=y")
	for range 11 {
		s.Decider("L", "T").Decide(marked(r, "T", strings.Repeat("x", maxBytes/10)))
	}
	end := r.Store.LogEnd()
	s.closeLane(r)
	r.Advance(absentMs)
	r.Step("a pass stops at its byte limit and the next continues", func(t *testing.T) {
		for _, want := range []int64{10, 11} {
			require.NoError(t, s.work())
			require.Equal(t, s.rowOf("L").HandedOver, want)
			require.Equal(t, s.HandsOver("L"), want == 10)
		}
	})
	r.Step("old rows are rewritten, so the pin moves on", func(t *testing.T) {
		pin, _ := s.Pinned()
		assert.AtLeast(t, pin, end)
	})
}

func TestTopics_AreAwaitedAndClaimedUntilTheyAreListed(t *testing.T) {
	r, s := newLane(t)
	r.Step("a read of an unlisted topic waits for it", func(t *testing.T) {
		require.Equal(t, s.Decider("L", "V").Decide(marked(r, "V", "m")), decide.Stop)
		require.DeepEqual(t, s.Awaited(), map[string][]string{"L": {"V"}})
	})
	r.Step("a new topic of the base is claimed at once", func(t *testing.T) {
		r.Offsets.Commit([]byte("G"), []byte("U"), 0, 0)
		r.Offsets.Commit([]byte("L"), []byte("W"), 0, 0)
		require.DeepEqual(t, s.claimsOn(marked(r, "U", "m")), []lane.Claim{{Group: "L", Base: "G"}})
	})
	unknown := lane.Message{Topic: "Y", Lane: "x", LogOffset: marked(r, "Y", "m").CommitLogOffset, Unlisted: true}
	r.Step("a topic that neither group has read here is claimed only on request", func(t *testing.T) {
		require.Len(t, s.claimsOn(marked(r, "Y", "m")), 0)
		require.DeepEqual(t, s.List(lane.Query{Message: &unknown}).Claims, []lane.Claim{{Group: "L", Base: "G", Unlisted: true}})
	})
	r.Step("a topic to which lanes do not apply is never claimed", func(t *testing.T) {
		system := unknown
		system.Topic = message.TopicSchedule
		require.Len(t, s.List(lane.Query{Message: &system}).Claims, 0)
	})
	r.Step("a pass lists the awaited topics and those with offsets", func(t *testing.T) {
		require.NoError(t, s.work())
		require.EqualSlices(t, slices.Sorted(slices.Values(s.OpenTopics("L"))), []string{"T", "U", "V", "W"})
	})
	r.Step("a closed lane awaits nothing", func(t *testing.T) {
		s.Decider("L", "X").Decide(marked(r, "X", "m"))
		s.edit(r, "L", "+lane.state=closed")
		require.Equal(t, len(s.Awaited()), 0)
	})
}

func TestLane_PassesToAnotherGroupWhichANewMasterReleasesAfterAWait(t *testing.T) {
	r, s := newLane(t)
	r.Step("the old group's span ends before the new one's begins", func(t *testing.T) {
		s.closeLane(r)
		s.edit(r, "A", "+lane.of=G", "+lane.name=x")
		assert.AtMost(t, s.rowOf("L").last().To, s.rowOf("A").last().From)
	})
	r.Step("a new master holds a former lane during the grace period", func(t *testing.T) {
		r.Group("A", "-lane.of", "-lane.name")
		require.NoError(t, s.Promote())
		require.NoError(t, s.work())
		require.ErrorContains(t, s.Holds("%RETRY%A"), "former lane A")
	})
	r.Step("it releases the lane afterwards", func(t *testing.T) {
		r.Advance(graceMs)
		require.NoError(t, s.work())
		require.NoError(t, s.Holds("%RETRY%A"))
	})
}

func TestHandOver_KeepsTheOrderOfTwoOpeningsAndSparesATopicMadeAnew(t *testing.T) {
	r, s := newLane(t)
	s.Decider("L", "T").Decide(marked(r, "T", "a"))
	s.edit(r, "L", "+lane.state=closed")
	s.edit(r, "L", "+lane.state=open")
	marked(r, "T", "b")
	s.closeLane(r)
	r.Step("the second opening's messages wait for those of the first", func(t *testing.T) {
		for _, want := range [][]string{{"a", "b"}, {"a", "b", "a", "b"}} {
			require.NoError(t, s.work())
			require.EqualSlices(t, r.Bodies("T"), want)
			r.Advance(absentMs)
		}
	})
	r.Step("a retry from a deleted topic is parked, although the name exists again", func(t *testing.T) {
		marked(r, "%RETRY%L", "orphan")
		require.Value(r.Topics.Delete("T"))(t)
		r.Topic("T")
		require.NoError(t, s.work())
		require.EqualSlices(t, r.Bodies(message.TopicParked), []string{"orphan"})
	})
}

func TestReopening_LeavesEarlierRetriesToTheBase(t *testing.T) {
	for name, closesAgain := range map[string]bool{"stays open": false, "closes again": true} {
		t.Run(name, func(t *testing.T) {
			rig.EachRefusal(t, func(r *rig.Rig) {
				s, waiting := open(r), map[string]int64{"%RETRY%L": 1}
				s.opts.DelayedIn = func([]string) map[string]int64 { return waiting }
				retryOf := func(body string, original int64) *decide.Record {
					props := "RETRY_TOPIC=T ORIGIN_MESSAGE_ID=" + string(message.AppendOffsetID(nil, rig.Host, original))
					return putRetry(r, body, props)
				}
				first := r.Store.LogEnd()
				s.edit(r, "L", "+lane.state=closed")
				s.edit(r, "L", "+lane.state=open")
				own, earlier := retryOf("own", r.Store.LogEnd()), retryOf("earlier", first)
				want := []string{"earlier"}
				if closesAgain {
					s.closeLane(r)
					want = []string{"earlier", "own"}
				}
				r.Retry(s.work)
				clear(waiting)
				require.NoError(r, s.work())
				assert.EqualSlices(r, r.Bodies("T"), want)
				assert.False(r, s.HandsOver("L"))
				if !closesAgain {
					assert.Equal(r, s.Decider("L", "%RETRY%L").Decide(own), decide.Take)
					assert.Equal(r, s.Decider("L", "%RETRY%L").Decide(earlier), decide.LeaveOut)
				}
			})
		})
	}
}
