package longpoll_test

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/store"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// answer collects why a waiter was resumed.
type answer chan longpoll.Reason

func (a answer) Resume(reason longpoll.Reason) { a <- reason }

func (a answer) want(t *testing.T, want longpoll.Reason) {
	t.Helper()
	require.Equal(t, await.Receive(t, "it is resumed", a), want, "resumed for reason")
}

func (a answer) wantHeld(t *testing.T) {
	t.Helper()
	select {
	case got := <-a:
		t.Fatalf("resumed for reason %d, want it held", got)
	default:
	}
}

func start(t *testing.T, wire clock.Clock) *longpoll.Service {
	s := require.Value(longpoll.New(longpoll.Options{WireClock: wire, Log: testlog.Quiet(), Metrics: prometheus.NewRegistry()}))(t)
	s.Start()
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func waiter(queueID int32, offset, deadline int64, a answer) *longpoll.Waiter {
	return &longpoll.Waiter{Topic: "T", QueueID: queueID, Offset: offset, Deadline: deadline, ConnID: 1, Resumer: a}
}

func TestArrivalWakesTheQueuesWaiters(t *testing.T) {
	t.Parallel()
	s := start(t, clock.NewVirtual(0))
	first := pull(s, 0, 5, 1000)
	second := pull(s, 0, 5, 2000)
	other := pull(s, 1, 5, 1000)
	later := pull(s, 0, 9, 1000)

	s.Arrived(store.Arrival{Topic: "T", QueueID: 0, Offset: 5})
	first.want(t, longpoll.Arrived)
	second.want(t, longpoll.Arrived)
	assert.Equal(t, s.Waiting(), 2, "wait")
	other.wantHeld(t)
	later.wantHeld(t)
}

func TestMismatchedTagLeavesItHeld(t *testing.T) {
	t.Parallel()
	s := start(t, clock.NewVirtual(0))
	a := make(answer, 1)
	w := waiter(0, 0, 1000, a)
	w.Filter = filter.Tags([]string{"TagA"}, nil)
	s.Park(w)
	s.Arrived(store.Arrival{Topic: "T", Offset: 0, Unit: store.Unit{TagsCode: int64(filter.Hash("TagB"))}})
	require.Equal(t, s.Waiting(), 1, "wait")
	s.Arrived(store.Arrival{Topic: "T", Offset: 1, Unit: store.Unit{TagsCode: int64(filter.Hash("TagA"))}})
	a.want(t, longpoll.Arrived)
}

func TestDeadlinesAreMetInOrder(t *testing.T) {
	wire := clock.NewVirtual(0)
	t.Parallel()
	s := start(t, wire)
	late := pull(s, 0, 0, 3000)
	soon := pull(s, 0, 0, 1000)
	await.Armed(t, wire, 1000)
	wire.Set(999)
	soon.wantHeld(t)
	wire.Set(1000)
	soon.want(t, longpoll.TimedOut)
	late.wantHeld(t)
	await.Armed(t, wire, 3000)
	wire.Set(5000)
	late.want(t, longpoll.TimedOut)
	assert.Equal(t, s.Waiting(), 0, "wait")
}

func TestClosedConnectionsWaitersGo(t *testing.T) {
	t.Parallel()
	s := start(t, clock.NewVirtual(0))
	stays := make(answer, 1)
	gone := pull(s, 0, 0, 1000)
	w := waiter(0, 0, 1000, stays)
	w.ConnID = 2
	s.Park(w)
	alsoGone := pull(s, 3, 0, 1000)
	s.ConnClosed(1)
	gone.want(t, longpoll.Gone)
	alsoGone.want(t, longpoll.Gone)
	stays.wantHeld(t)
	s.Arrived(store.Arrival{Topic: "T"})
	stays.want(t, longpoll.Arrived)
}

func TestResumeParkedAndUnparked(t *testing.T) {
	t.Parallel()
	s := start(t, clock.NewVirtual(0))
	a := make(answer, 2)
	w := waiter(0, 0, 1000, a)
	s.Park(w)
	s.Resume(w)
	a.want(t, longpoll.Arrived)
	b := make(answer, 2)
	s.Resume(waiter(0, 0, 1000, b))
	b.want(t, longpoll.Arrived)
}

func TestResumeOfAWaiterThatCameBack(t *testing.T) {
	t.Parallel()
	s := start(t, clock.NewVirtual(0))
	a := make(answer, 2)
	w := waiter(0, 0, 1000, a)
	s.Park(w)
	s.Arrived(store.Arrival{Topic: "T"})
	a.want(t, longpoll.Arrived)
	s.Resume(w)
	// Workers resume waiters in release order.
	later := []answer{make(answer, 1), make(answer, 1)}
	for _, b := range later {
		s.Resume(waiter(0, 0, 1000, b))
	}
	for _, b := range later {
		b.want(t, longpoll.Arrived)
	}
	a.wantHeld(t)
}

func TestCloseReleasesEveryone(t *testing.T) {
	t.Parallel()
	s := start(t, clock.NewVirtual(0))
	a := pull(s, 0, 0, 1000)
	require.NoError(t, s.Close())
	a.want(t, longpoll.Gone)
}

func TestStopHolding_SendsEveryoneAway(t *testing.T) {
	t.Parallel()
	s := start(t, clock.NewVirtual(0))
	held := pull(s, 0, 0, 1000)
	s.StopHolding()
	held.want(t, longpoll.Stopping)
	late := pull(s, 0, 0, 1000)
	late.want(t, longpoll.Stopping)
	assert.Equal(t, s.Waiting(), 0, "held")
}

// pull parks a waiter.
func pull(s *longpoll.Service, queueID int32, offset, deadline int64) answer {
	a := make(answer, 1)
	s.Park(waiter(queueID, offset, deadline, a))
	return a
}

func TestAttend_AnswersAFewAndLeavesTheRestToWorkers(t *testing.T) {
	const waiters, attended = 10, 4
	t.Parallel()
	s, a := start(t, clock.NewVirtual(0)), make(answer, 2*waiters)
	for range waiters {
		s.Park(waiter(0, 0, 1000, a))
	}
	s.Arrived(store.Arrival{Topic: "T", Attended: true})
	for range waiters - attended {
		a.want(t, longpoll.Arrived)
	}
	a.wantHeld(t)
	s.ConnClosed(1)
	s.Attend()
	s.Attend()
	assert.Equal(t, len(a), attended, "Attend answered this many pulls")
}

const retryTopic = "%RETRY%g_T"

func retryTopics(_, _ string) []string { return []string{retryTopic} }

// pop is a pop of group g that waits.
func pop(t *testing.T, s *longpoll.Service, queueID int32) answer {
	t.Helper()
	a := make(answer, 1)
	w := waiter(queueID, 0, 1000, a)
	w.Group, w.Kind = "g", longpoll.Pop
	require.True(t, s.ParkPop(w, retryTopics), "not held")
	return a
}

func TestTurns_OnePopForEachArrival(t *testing.T) {
	t.Parallel()
	s := start(t, clock.NewVirtual(0))
	first, second, other := pop(t, s, longpoll.AnyQueue), pop(t, s, longpoll.AnyQueue), pop(t, s, 3)
	assert.Equal(t, s.HeldPops("T", "g", longpoll.AnyQueue), 2, "wait")
	s.Arrived(store.Arrival{Topic: "T", QueueID: 1, Offset: 5})
	first.want(t, longpoll.Arrived)
	second.wantHeld(t)
	other.wantHeld(t)
	s.Arrived(store.Arrival{Topic: "T", QueueID: 3, Offset: 6})
	second.want(t, longpoll.Arrived)
	other.want(t, longpoll.Arrived)
	assert.Equal(t, s.HeldPops("T", "g", longpoll.AnyQueue)+s.Waiting(), 0, "wait")
}

func TestTurns_RetryTopicsAreForTheTopicsPops(t *testing.T) {
	t.Parallel()
	s := start(t, clock.NewVirtual(0))
	anywhere, third := pop(t, s, longpoll.AnyQueue), pop(t, s, 3)
	s.Arrived(store.Arrival{Topic: retryTopic, Offset: 1})
	anywhere.want(t, longpoll.Arrived)
	third.wantHeld(t)
	s.Arrived(store.Arrival{Topic: retryTopic, Offset: 2})
	third.want(t, longpoll.Arrived)
}

func TestTurns_AnotherTagResumesNobodyForLong(t *testing.T) {
	t.Parallel()
	s := start(t, clock.NewVirtual(0))
	a := make(answer, 1)
	w := waiter(0, 0, 1000, a)
	w.Group, w.Kind, w.Filter = "g", longpoll.Pop, filter.Tags([]string{"TagA"}, nil)
	s.ParkPop(w, retryTopics)
	arrive := func(offset int64) {
		s.Arrived(store.Arrival{Topic: "T", Offset: offset, Unit: store.Unit{TagsCode: int64(filter.Hash("TagB"))}})
	}
	arrive(799)
	a.wantHeld(t)
	arrive(800)
	a.want(t, longpoll.Arrived)
}

func TestTurns_WakeAndBounds(t *testing.T) {
	t.Parallel()
	s := require.Value(longpoll.New(longpoll.Options{WireClock: clock.NewVirtual(0), Log: testlog.Quiet(), MaxPops: 3, MaxPopsPerQueue: 1}))(t)
	s.Start()
	t.Cleanup(func() { _ = s.Close() })
	first, _, notified := pop(t, s, 0), pop(t, s, 0), make(answer, 1)
	over := waiter(0, 0, 1000, make(answer, 1))
	over.Group, over.Kind = "g", longpoll.Pop
	assert.False(t, s.ParkPop(over, retryTopics), "more are held for one queue than are allowed")
	w := waiter(longpoll.AnyQueue, 0, 1000, notified)
	w.Group, w.Kind = "g", longpoll.Notification
	require.True(t, s.ParkPop(w, retryTopics), "a notification is not held")
	beyond := &longpoll.Waiter{Topic: "U", Group: "g", Kind: longpoll.Pop, Resumer: make(answer, 1)}
	assert.False(t, s.ParkPop(beyond, retryTopics), "more are held than are allowed")
	s.Wake("T", "g", 0)
	first.want(t, longpoll.Arrived)
	notified.want(t, longpoll.Arrived)
	s.Wake("T", "other", 0)
	assert.Equal(t, s.Waiting(), 1, "wait")
}

func TestParkPop_ForgetsGroupsThatDoNotReturn(t *testing.T) {
	t.Parallel()
	s := start(t, clock.NewVirtual(0))
	patient := pop(t, s, 3)
	for i := range 5000 {
		a := make(answer, 1)
		w := waiter(0, 0, 1000, a)
		w.Group, w.Kind = strconv.Itoa(i), longpoll.Pop
		s.ParkPop(w, retryTopics)
		s.Arrived(store.Arrival{Topic: "T"})
		a.want(t, longpoll.Arrived)
	}
	assert.AtMost(t, s.Entries(), 70, "groups are remembered")
	s.Arrived(store.Arrival{Topic: "T", QueueID: 3})
	patient.want(t, longpoll.Arrived)
}

func TestDeadlines_SurviveRemovalsInAnyOrder(t *testing.T) {
	t.Parallel()
	wire := clock.NewVirtual(0)
	s, answers := start(t, wire), make([]answer, 300)
	for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(len(answers)) {
		answers[i] = make(answer, 1)
		w := waiter(int32(i%2), 0, int64(i+1), answers[i])
		w.ConnID = uint64(i%3) << 20 // these share one list
		s.Park(w)
	}
	s.ConnClosed(0)
	for i, a := range answers {
		if i%3 == 0 {
			a.want(t, longpoll.Gone)
			continue
		}
		a.wantHeld(t)
		wire.Set(int64(i + 1))
		a.want(t, longpoll.TimedOut)
	}
}
