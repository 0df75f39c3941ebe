package longpoll_test

import (
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/store"
)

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
	s := start(t, clock.NewVirtual(0))
	anywhere, third := pop(t, s, longpoll.AnyQueue), pop(t, s, 3)
	s.Arrived(store.Arrival{Topic: retryTopic, Offset: 1})
	anywhere.want(t, longpoll.Arrived)
	third.wantHeld(t)
	s.Arrived(store.Arrival{Topic: retryTopic, Offset: 2})
	third.want(t, longpoll.Arrived)
}

func TestTurns_AnotherTagResumesNobodyForLong(t *testing.T) {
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
	s := rig.Made(longpoll.New(longpoll.Options{WireClock: clock.NewVirtual(0), Log: rig.Check(t).Log, MaxPops: 3, MaxPopsPerQueue: 1}))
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
	s := start(t, clock.NewVirtual(0))
	patient := pop(t, s, 3)
	for i := range 2000 {
		a := make(answer, 1)
		w := waiter(0, 0, 1000, a)
		w.Group, w.Kind = strconv.Itoa(i), longpoll.Pop
		s.ParkPop(w, retryTopics)
		s.Arrived(store.Arrival{Topic: "T"})
		a.want(t, longpoll.Arrived)
	}
	assert.AtMost(t, s.PopQueues(), 300, "groups are remembered")
	s.Arrived(store.Arrival{Topic: "T", QueueID: 3})
	patient.want(t, longpoll.Arrived)
}
