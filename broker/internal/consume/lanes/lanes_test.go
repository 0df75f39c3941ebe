package lanes

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// open returns a service in which L is the open lane x of G, which reads T.
func open(r *rig.Rig) *Service {
	s := New(Options{
		Store: r.Store, Appender: r.Appender, Park: r.Park, Topics: r.Topics, Groups: r.Groups, Offsets: r.Offsets, Pops: r.Pops(),
		Clients: r.Clients(), Polls: r.Polls(), Clock: r.Clock, WireClock: r.Clock, Log: r.Log,
		DelayedIn: func([]string) map[string]int64 { return nil },
	})
	r.Offsets.Commit([]byte("G"), []byte("T"), 0, 0)
	r.Group("L", "+lane.of=G", "+lane.name=x")
	r.Must(s.Changed("L"))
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
		r.Is(r.Bodies("T"), "[a b retry a b]")
		r.Is(s.rowOf("L").HandedOver, 3)
	})
}

func TestHandOver_WaitsForARepairAndParksWhatCannotGo(t *testing.T) {
	r, s := newLane(t)
	damage := r.Damage(r.Put("T", "damaged", "WMQ_LANE=x"), true)
	r.Put("T", "m", "WMQ_LANE=x")
	s.closeLane(r)
	r.Says(s.work(), "being repaired")
	r.Store.GiveUp(damage)
	r.Topic("U")
	r.Put("%RETRY%L", "missing", "RETRY_TOPIC=missing")
	r.Put("%RETRY%L", "foreign", "RETRY_TOPIC=U")
	r.Put("%RETRY%L", "unverified", "RETRY_TOPIC=T WMQ_UNVERIFIED=stranger")
	r.Must(s.work())
	r.Is(r.Bodies("T"), "[m m]")
	r.Is(r.Bodies(message.TopicParked), "[missing foreign unverified]")
	r.Is(r.Logged("skipping it"), 1)
}

func TestRows_CountOnlyIfTheyAreDurableAndWhole(t *testing.T) {
	r, s := newLane(t)
	r.Put(message.TopicLanes, `{"group":"L","spans":1}`, "")
	r.Says(s.work(), "is damaged")
	r.Is(s.OpenTopics("L"), "[T]")
	unread := marked(r, "T", "m")
	s.closeLane(r)
	r.Disk.Broken.Store(true)
	r.Says(s.Changed("L"), "code 14: .*"+rig.Failed)
	r.Says(s.work(), rig.Failed)
	r.Is(s.Decider("L", "T").Decide(unread), decide.Stop)

	r = rig.New(t)
	s = open(r)
	record := &decide.Record{View: *r.Put("T", "m", "WMQ_LANE=x"), Stored: "T"}
	r.LoseSlave()
	s.closeLane(r)
	r.Says(s.reconcileAll(rig.Ended()), "not confirmed")
	r.Is(s.Decider("L", "T").Decide(record), decide.Stop) // the close may yet come into force
	r.Is(s.stopped[s.groups.Get("L")], true)
	s.wakeStopped()
	r.Is(s.groups.Get("L").barred, false)
}

func TestIdleTime_BeginsAnewWithAnOpeningAReadAndANewMaster(t *testing.T) {
	r, s := newLane(t)
	for i, renew := range []func(){func() { s.Reading("L", "T") }, s.lead, nil} {
		r.Group("L", "+lane.state=open", "+lane.idle=1m")
		r.Must(s.Changed("L"))
		if renew != nil {
			r.Advance(1000)
			renew()
		}
		for _, ms := range []int64{59_999, 1} {
			r.Is(r.Logged("has no member"), i)
			r.Advance(ms)
			r.Must(s.work())
		}
		r.Is(s.Idle("L", "T"), true)
	}
}

func TestClose_AMemberMayFinishWhatItHoldsUntilItsTimeEnds(t *testing.T) {
	for waitMs, event := range map[int64]func(*Service){absentMs: func(*Service) {}, graceMs: (*Service).lead} {
		r := rig.New(t)
		s := open(r)
		held := &decide.Record{View: *r.Put("T", "m", "WMQ_LANE=x"), Stored: "T"}
		r.Is(s.Decider("L", "T").Decide(held), decide.Take)
		s.closeLane(r)
		event(s)
		r.Must(s.work())
		r.Advance(waitMs - 1)
		r.Must(s.work())
		r.Is(s.DeciderFor("L", "T", decide.Pull).Decide(held), decide.Take)
		r.Is(s.DeciderFor("L", "T", decide.PopInOrder).Decide(held), decide.Stop)
		r.Is(s.Idle("L", "T"), false)
		r.Advance(1)
		r.Must(s.work())
		r.Is(r.Bodies("T"), "[m m]")
		r.Is(s.DeciderFor("L", "T", decide.Pull).Decide(held), decide.Stop)
		r.Is(s.DeciderFor("L", "T", decide.Pop).Decide(held), decide.LeaveOut)
	}
}

func TestRetries_BelongToTheirGroup(t *testing.T) {
	c := rig.Check(t)
	for name, want := range map[string]bool{
		"%RETRY%L": true, "%RETRY%L_T": true, "%RETRY%L+T": true, "%RETRY%L2": false, "%RETRY%_T": false, "L": false,
	} {
		c.Is(isRetryOf(name, "L"), want)
	}
}

// marked stores a message of the lane x.
func marked(r *rig.Rig, stored, body string) *decide.Record {
	return &decide.Record{View: *r.Put(stored, body, "WMQ_LANE=x RETRY_TOPIC=T"), Stored: stored}
}

func (s *Service) edit(r *rig.Rig, group string, edits ...string) {
	r.Group(group, edits...)
	r.Must(s.Changed(group))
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
	r.Is(s.Decider("L", "T").Decide(held), decide.Take)
	r.Is(s.Decider("L", "T").Decide(done), decide.Take)
	r.Is(s.Decider("L", "%LMQ%q").Decide(&decide.Record{View: held.View, Stored: "%LMQ%q"}), decide.LeaveOut)
	r.Is(s.Decider("L", message.TopicSchedule), nil)
	r.Is(s.Withheld("L", "%LMQ%q")(&held.View), true)
	r.Is(s.Withheld("L", "T")(&before.View), true)
	r.Is(s.HandsOver("L") || s.HandsOver("G"), false)
	r.Is(s.DeciderFor("G", "T", decide.PopLite), nil)
	r.Is(s.Decider("G", "%RETRY%G"), nil)
	r.Is(s.StartOf("L", r.Queue(message.TopicLanes)), offset.None)
	r.Is(s.committed("L", r.Queue("T")), 1)
	r.Must(s.Holds("%RETRY%L"))
	r.Offsets.Commit([]byte("L"), []byte("T"), 0, 2)

	s.edit(r, "L", "-lane.of", "-lane.name")
	after := marked(r, "T", "after")
	r.Offsets.Commit([]byte("G"), []byte("U"), 0, 0)
	for m, want := range map[*decide.Record]decide.Decision{done: decide.LeaveOut, held: decide.Take, unread: decide.LeaveOut, after: decide.Take} {
		assert.Equal(t, s.DeciderFor("L", "T", decide.Pull).Decide(m), want, "%s", m.Body)
		assert.Equal(t, s.Withheld("L", "T")(&m.View), m != after, "%s", m.Body)
	}
	r.Is(s.List(lane.Query{Count: true}).Lanes, []lane.Status{{Group: "L", Base: "G", Name: "x", State: lane.Closing, Former: true, Waiting: 2}})
	r.Is(s.HandsOver("L"), true)
	r.Says(s.Holds("%RETRY%L"), "former lane L")
	r.Must(s.Holds("L"))
	r.Is(s.OpenTopics("L"), "[]")

	r.Advance(renewMs)
	r.Must(s.work())
	r.Is(r.Bodies("T"), "[before done held unread after held unread]")
	r.Is(s.claimsOn(held), []lane.Claim{{Group: "L", Base: "G", Closed: true, Settled: true}})
	r.Is(slices.Concat(s.claimsOn(before), s.claimsOn(after), s.claimsOn(unlisted)), "[]")
	r.Is(s.Idle("L", "T"), false)
	r.Is(s.Decider("L", "T"), nil)
	r.Must(s.Holds("%RETRY%L"))

	r.Must(r.Store.Hide(map[string]int64{"T": r.Store.LogEnd()}))
	marked(r, "T", "later")
	r.Advance(renewMs)
	r.Must(s.work())
	r.Is(fmt.Sprint(s.Pinned()), "0 false")
	r.Is(s.Decider("G", "T"), nil)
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
		r.Is(slices.Sorted(slices.Values(s.OpenTopics("L"))), "[T U]")
		r.Is(r.Bodies("U"), "[the base's]")
		r.Advance(1000)
		r.Is(s.List(lane.Query{}).Lanes, []lane.Status{{Group: "L", Base: "G", Name: "x", State: lane.Open, IdleMs: 1000, AbsentMs: 1000}})
		r.Store.Seal(rig.ErrFailed)
		r.Says(s.work(), rig.Failed)
	})
}

func TestRows_FollowTheAttributesAtANewMasterAndPinTheOldest(t *testing.T) {
	for _, state := range []string{lane.Open, lane.Closed} {
		r := rig.New(t)
		s := open(r)
		s.edit(r, "M", "+lane.of=G", "+lane.name=y", "+lane.state="+state)
		s.standby.Store(true)
		s.edit(r, "M", "-lane.of", "-lane.name", "-lane.state")
		s.edit(r, "M", "+lane.of=G", "+lane.name=a", "+lane.state="+state)
		s.edit(r, "N", "+lane.of=G", "+lane.name=b")
		r.Is(s.rowOf("M").Name, "y")
		r.Must(s.Promote())
		r.Must(s.work())
		r.Says(s.List(lane.Query{}), "Name:a State:"+state+".*Name:b.*Name:x")
		r.Is(len(s.List(lane.Query{Group: "M"}).Lanes), 1)
		for range 50 { // the rows have no order
			r.Is(fmt.Sprint(s.Pinned()), "0 true")
		}
	}
}

func TestHandOver_DropsWhereARetryHasWaitedAndRaisesOnlyPastCopies(t *testing.T) {
	r, s := newLane(t)
	const stored = "%RETRY%L+T"
	r.Put(stored, "m", "K=v RETRY_TOPIC=T ORIGIN_GROUP=L DELAY=3 POP_CK=1 TRAN_MSG=true __WMQ_SRC=1")
	r.Offsets.Pulled([]byte("L"), []byte(stored), 0, 1)
	s.edit(r, "L", "+lane.state=closed")
	r.Advance(absentMs)
	r.Must(s.cutFinished(t.Context(), s.groups.Get("L"), r.Clock.NowMillis(), new(due.Plan)))
	s.followProgress(s.groups.Get("L"))
	r.Is(s.committed("L", r.Queue(stored)), offset.None)
	r.Is(s.Raise([]byte("L"), []byte(stored), 0, 0), 0)
	r.Must(s.work())
	r.Is(s.committed("L", r.Queue(stored)), 1)
	r.Is(s.Raise([]byte("L"), []byte(stored), 0, 5), 5)
	r.Is(s.Idle("L", stored), false)
	u, _ := r.Queue("T").Unit(0)
	r.Says(string(r.At(u.CommitLogOffset).Properties), `^__WMQ_FOR.G.__WMQ_LEFT.L \S+ 0 \d+.K.v.WMQ_TTL_FROM.1900000000000.?$`)
}

func TestClose_HandsOverNothingThatABroadcastHasGot(t *testing.T) {
	r, s := newLane(t)
	beat := &client.Beat{ClientID: "c", Consumers: []client.Consumer{{Group: "L", MessageModel: client.Broadcasting}}}
	s.opts.Clients.Heartbeat(rig.Exchange(remoting.Command{}).Conn, beat)
	s.edit(r, "L", "+lane.idle=1s")
	r.Advance(1000)
	r.Must(s.work()) // a lane with a member is not idle
	r.Is(s.Decider("L", "T").Decide(marked(r, "T", "m")), decide.Take)
	s.closeLane(r)
	r.Must(s.work())
	r.Is(s.List(lane.Query{}).Lanes, []lane.Status{{Group: "L", Base: "G", Name: "x", State: lane.Closed, Members: 1, IdleMs: 1000}})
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
	r.Must(r.Store.DeleteTopic("T"))
	r.Must(s.cutFinished(t.Context(), s.groups.Get("L"), 0, new(due.Plan)))
	r.Is(s.rowOf("L").retired(), true)
	r.Says(s.MayDelete("G"), "still handing over")
	r.Must(s.work())
	r.Must(s.MayDelete("G"))
}

func TestLoop_TriesAFailedHandOverAgain(t *testing.T) {
	r, s := newLane(t)
	s.edit(r, "L", "+lane.state=closed")
	marked(r, "%RETRY%L", "m")
	r.Store.Seal(rig.ErrFailed)
	s.Start()
	await.Until(t, "the failure", func() bool { return s.Check().State == health.Degraded })
	rig.Made(s.Settle(t.Context()))
	r.Store.Seal(nil)
	r.Advance(retryMs)
	await.Until(t, "the next attempt", func() bool { return s.Check().State == health.Up })
	r.Must(s.Close())
	r.Is(r.Bodies("T"), "[m]")
}

func TestHandOver_ParksAMessageOnceWhateverTheStoreRefuses(t *testing.T) {
	rig.EachRefusal(t, func(r *rig.Rig) {
		s := open(r)
		r.Put("%RETRY%L", "m", "RETRY_TOPIC=missing")
		s.closeLane(r)
		r.Retry(s.work)
		r.Is(r.Bodies(message.TopicParked), "[m]")
		r.Is(s.rowOf("L").HandedOver, 0)
	})
}

func TestRows_AreAwaitedWhileTheyAreRepaired(t *testing.T) {
	r, s := newLane(t)
	damage := r.Damage(r.Put(message.TopicLanes, `{"group":"L"}`, ""), true)
	m := marked(r, "T", "m")
	r.Says(s.work(), "being repaired")
	r.Is(s.Decider("L", "T").Decide(m), decide.Stop)
	r.Is(s.Decider("G", "T").Decide(m), decide.Stop)
	r.Is(s.Decider("G", "T").Decide(&decide.Record{Stored: "T"}), decide.Take) // names no lane
	r.Store.GiveUp(damage)
	r.Says(s.work(), "check the lanes")
	r.Is(s.Decider("L", "T").Decide(m), decide.Take)
}

func TestRow_DoesNotGrowWithItsOpenings(t *testing.T) {
	r, s := newLane(t)
	first := marked(r, "T", "m")
	for range 3 * archiveSpans {
		s.edit(r, "L", "+lane.state=closed")
		s.edit(r, "L", "+lane.state=open")
		r.Must(s.work())
	}
	s = open(r)
	r.Is(len(s.rowOf("L").Spans), 1)
	r.Is(len(s.List(lane.Query{}).Lanes), 1)
	r.Is(s.Decider("G", "T").Decide(first), decide.LeaveOut)
	r.Is(s.claimsOn(first), []lane.Claim{{Group: "L", Base: "G", Closed: true, Settled: true}})
	r.Must(r.Store.DeleteTopic("T"))
	r.Must(s.work())
	r.Is(s.groups.Len(), 1)
}

func TestLane_ThatWasNeverOpenHereHandsOverItsRetries(t *testing.T) {
	r, s := newLane(t)
	marked(r, "%RETRY%M", "consumed")
	r.Offsets.Commit([]byte("M"), []byte("%RETRY%M"), 0, 1)
	s.edit(r, "M", "+lane.of=G", "+lane.name=x", "+lane.state=closed")
	marked(r, "%RETRY%M", "pulled")
	marked(r, "%RETRY%M+T", "popped")
	r.Put("%RETRY%M_T", "of another group", "RETRY_TOPIC=T ORIGIN_GROUP=M_T")
	r.Must(s.work())
	r.Is(r.Bodies("T"), "[pulled popped]")
}

func TestRelease_FreesTheTopicsWhileRetriesStillWait(t *testing.T) {
	r := rig.New(t)
	r.Put("U", "old", "")
	s := open(r)
	s.opts.DelayedIn = func([]string) map[string]int64 { return map[string]int64{"%RETRY%L": 1} }
	retry := marked(r, "%RETRY%L", "m")
	s.edit(r, "L", "-lane.of", "-lane.name")
	r.Must(s.work())
	r.Is(s.Decider("L", "%RETRY%L").Decide(retry), decide.LeaveOut)
	stranger := netip.MustParseAddrPort("127.0.0.1:1")
	for props, want := range map[string]decide.Decision{
		"WMQ_LANE=x ORIGIN_MESSAGE_ID=" + string(message.AppendOffsetID(nil, rig.Host, 0)): decide.LeaveOut,
		"WMQ_LANE=y ORIGIN_MESSAGE_ID=" + string(message.AppendOffsetID(nil, rig.Host, 0)): decide.Take,
		"WMQ_LANE=x ORIGIN_MESSAGE_ID=" + string(message.AppendOffsetID(nil, stranger, 0)): decide.Take,
	} {
		retry.View = *r.Put("%RETRY%L", "later", props)
		assert.Equal(t, s.Decider("L", "%RETRY%L").Decide(retry), want, props)
	}
	assert.Equal(t, s.StartOf("L", r.Queue("U")), offset.None)
	assert.True(t, s.Decider("L", "U") == nil)

	r.Offsets.Commit([]byte("L"), []byte("T"), 0, 0)
	s.edit(r, "M", "+lane.of=L", "+lane.name=x")
	r.Is(s.Decider("L", "T").Decide(marked(r, "T", "m")), decide.LeaveOut)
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
		r.Says(s.List(lane.Query{Count: true}).Lanes, "Waiting:2.*Waiting:2")
		r.Group("L", "+lane.state=closed")
		r.Group("M", "+lane.state=closed")
		r.Retry(func() error { return cmp.Or(s.Changed("L", "M"), s.work()) })
		r.Advance(absentMs)
		r.Must(s.work())
		for _, stored := range []string{"T", "U"} {
			r.Is(r.Bodies(stored), "[held base y y held]")
		}
		r.Says(s.List(lane.Query{}).Lanes, "HandedOver:2.*HandedOver:2")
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
	for _, want := range []int{10, 11} {
		r.Must(s.work())
		r.Is(s.rowOf("L").HandedOver, want)
		r.Is(s.HandsOver("L"), want == 10)
	}
	pin, _ := s.Pinned()
	assert.AtLeast(t, pin, end)
}

func TestTopics_AreAwaitedAndClaimedUntilTheyAreListed(t *testing.T) {
	r, s := newLane(t)
	r.Is(s.Decider("L", "V").Decide(marked(r, "V", "m")), decide.Stop)
	r.Is(s.Awaited(), "map[L:[V]]")
	r.Offsets.Commit([]byte("G"), []byte("U"), 0, 0)
	r.Offsets.Commit([]byte("L"), []byte("W"), 0, 0)
	r.Is(s.claimsOn(marked(r, "U", "m")), []lane.Claim{{Group: "L", Base: "G"}})
	r.Must(s.work())
	r.Is(slices.Sorted(slices.Values(s.OpenTopics("L"))), "[T U V W]")
	s.Decider("L", "X").Decide(marked(r, "X", "m"))
	s.edit(r, "L", "+lane.state=closed")
	r.Is(s.Awaited(), "map[]")
}

func TestLane_PassesToAnotherGroupWhichANewMasterReleasesAfterAWait(t *testing.T) {
	r, s := newLane(t)
	s.closeLane(r)
	s.edit(r, "A", "+lane.of=G", "+lane.name=x")
	assert.AtMost(t, s.rowOf("L").last().To, s.rowOf("A").last().From)
	r.Group("A", "-lane.of", "-lane.name")
	r.Must(s.Promote())
	for _, want := range []string{"former lane A", rig.OK} {
		r.Must(s.work())
		r.Says(s.Holds("%RETRY%A"), want)
		r.Advance(graceMs)
	}
}

func TestHandOver_KeepsTheOrderOfTwoOpeningsAndSparesATopicMadeAnew(t *testing.T) {
	r, s := newLane(t)
	s.Decider("L", "T").Decide(marked(r, "T", "a"))
	s.edit(r, "L", "+lane.state=closed")
	s.edit(r, "L", "+lane.state=open")
	marked(r, "T", "b")
	s.closeLane(r)
	for _, want := range []string{"[a b]", "[a b a b]"} {
		r.Must(s.work())
		r.Is(r.Bodies("T"), want)
		r.Advance(absentMs)
	}
	marked(r, "%RETRY%L", "orphan")
	rig.Made(r.Topics.Delete("T"))
	r.Topic("T")
	r.Must(s.work())
	r.Is(r.Bodies(message.TopicParked), "[orphan]")
}

func TestReopening_LeavesEarlierRetriesToTheBase(t *testing.T) {
	for name, closesAgain := range map[string]bool{"stays open": false, "closes again": true} {
		t.Run(name, func(t *testing.T) {
			rig.EachRefusal(t, func(r *rig.Rig) {
				s, waiting := open(r), map[string]int64{"%RETRY%L": 1}
				s.opts.DelayedIn = func([]string) map[string]int64 { return waiting }
				retryOf := func(body string, original int64) *decide.Record {
					props := "RETRY_TOPIC=T ORIGIN_MESSAGE_ID=" + string(message.AppendOffsetID(nil, rig.Host, original))
					return &decide.Record{View: *r.Put("%RETRY%L", body, props), Stored: "%RETRY%L"}
				}
				first := r.Store.LogEnd()
				s.edit(r, "L", "+lane.state=closed")
				s.edit(r, "L", "+lane.state=open")
				own, earlier := retryOf("own", r.Store.LogEnd()), retryOf("earlier", first)
				want := "[earlier]"
				if closesAgain {
					s.closeLane(r)
					want = "[earlier own]"
				}
				r.Retry(s.work)
				clear(waiting)
				require.NoError(t, s.work())
				assert.Equal(t, fmt.Sprint(r.Bodies("T")), want)
				assert.False(t, s.HandsOver("L"))
				if !closesAgain {
					assert.Equal(t, s.Decider("L", "%RETRY%L").Decide(own), decide.Take)
					assert.Equal(t, s.Decider("L", "%RETRY%L").Decide(earlier), decide.LeaveOut)
				}
			})
		})
	}
}
