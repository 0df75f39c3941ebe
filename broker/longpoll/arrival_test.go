package longpoll_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/store"
)

func TestAttend_AnswersAFewAndLeavesTheRestToWorkers(t *testing.T) {
	t.Parallel()
	const waiters, attended = 10, 4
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
