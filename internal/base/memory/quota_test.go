package memory

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestResponses_LeaveRoomForTheEventLoops(t *testing.T) {
	b, _ := newBudget()
	responses := func() *Holding { return b.Responses(netip.AddrPort{}, func() {}) }
	slow, stalled := responses(), responses()
	require.True(t, slow.Add(20*mib) && stalled.Add(12*mib) && responses().Add(smallBytes), "no room within the quota")
	assert.False(t, responses().Add(2*mib), "a large response exceeded the quota, or displaced another")
	assert.False(t, slow.Dropped(), "a large response exceeded the quota, or displaced another")
	hold(t, b, Reading, 30*mib)
	slow.changed = slow.changed.Add(-2 * time.Hour)
	stalled.changed = slow.changed
	slow.Moved()
	assert.True(t, responses().Add(2*mib) && !slow.Dropped() && stalled.Dropped(), "the stalled reader was not the one that was dropped")
}

func TestTurn_PassesOnWhenItsRequestStalls(t *testing.T) {
	b, _ := newBudget()
	first, second := hold(t, b, Reading, mib), hold(t, b, Reading, mib)
	turn := b.Turn(t.Context(), first, 12*mib)
	turn.changed = turn.changed.Add(-2 * time.Hour)
	brief, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	require.True(t, b.Turn(brief, second, 12*mib) == nil && !turn.Dropped(), "a request that is arriving lost its turn")
	first.changed = turn.changed
	assert.True(t, b.Turn(t.Context(), second, 12*mib) != nil && turn.Dropped() && !first.Dropped(), "the stalled request did not lose just its turn")
}

// Three requests of a connection have their turns, and the first bytes of many others have arrived.
func TestTurn_HasRoomToArriveAndBeDecodedOnAStrainedHeap(t *testing.T) {
	b, _ := newBudget()
	hold(t, b, Reading, mib) // another client
	reading := hold(t, b, Reading, 3*mib)
	for range 3 {
		b.Turn(t.Context(), reading, 5*mib)
	}
	b.traffic.heap = heapWatch{} // any heap exceeds this limit
	assert.True(t, reading.Add(15*mib), "requests that have their turn cannot arrive")
	hold(t, b, Decoding, 5*mib)
}
