package memory

import (
	"math/rand/v2"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
)

const mib = 1 << 20

// newBudget has 64 MiB. In it a holding stalls only when a test says so.
func newBudget() (*Budget, *test.Hook) {
	log, lines := test.NewNullLogger()
	b := New(Limit{320 * mib, "test"}, log)
	b.traffic.stalledAfter = time.Hour
	return b, lines
}

func hold(t *testing.T, b *Budget, kind Kind, bytes int) *Holding {
	t.Helper()
	h := b.Holding(kind, netip.AddrPort{}, func() {})
	require.True(t, h.Add(bytes), "no room for %d bytes", bytes)
	return h
}

func TestFullBudget_DropsTheLargestButNoEqual(t *testing.T) {
	b, lines := newBudget()
	largest, large := hold(t, b, Reading, 40*mib), hold(t, b, Writing, 24*mib)
	assert.False(t, b.Holding(Reading, netip.AddrPort{}, nil).Add(40*mib), "a holding displaced its equal")
	if line := lines.LastEntry(); line == nil || !strings.Contains(line.Message, "the memory budget of 64 MiB") {
		t.Errorf("the log says %v", line)
	}
	hold(t, b, Reading, Allowance)
	assert.False(t, largest.Dropped(), "the allowance was charged")
	assert.True(t, b.Tight(), "the allowance was charged")
	hold(t, b, Reading, mib)
	if !largest.Dropped() || large.Dropped() || largest.Add(1) {
		t.Error("the largest holding was not the one that was dropped")
	}
	if !largest.Set(0) || largest.Dropped() || !largest.Add(mib) {
		t.Error("a holding that was emptied cannot be used again")
	}
}

func TestFullBudget_DropsTheStalledFirst(t *testing.T) {
	b, _ := newBudget()
	stalled, moving := hold(t, b, Reading, 20*mib), hold(t, b, Reading, 40*mib)
	stalled.changed = stalled.changed.Add(-2 * time.Hour)
	hold(t, b, Reading, 22*mib)
	assert.True(t, stalled.Dropped(), "the stalled holding was not the one that was dropped")
	assert.False(t, moving.Dropped(), "the stalled holding was not the one that was dropped")
}

func TestConnections_AreDroppedOnlyIfHuge(t *testing.T) {
	b, _ := newBudget()
	hold(t, b, Reading, 64*mib)
	for range 10 {
		hold(t, b, Connections, 4*mib)
	}
	assert.False(t, b.Holding(Connections, netip.AddrPort{}, nil).Add(step), "a new connection displaced an ordinary one")
	hold(t, b, Operators, mib)
}

func TestStrainedHeap_LeavesLargeHoldingsAQuarter(t *testing.T) {
	b, _ := newBudget()
	b.traffic.heap.limit = 1
	first := hold(t, b, Reading, 16*mib)
	assert.False(t, b.Holding(Reading, netip.AddrPort{}, nil).Add(2*mib), "a second large holding got room")
	assert.False(t, first.Dropped(), "a second large holding got room")
	hold(t, b, Reading, smallBytes)
}

func TestHoldings_NeverExceedTheBudgetAndReturnAll(t *testing.T) {
	b, _ := newBudget()
	shared := b.Holding(Writing, netip.AddrPort{}, func() {})
	var running sync.WaitGroup
	for seed := range uint64(8) {
		running.Go(func() {
			rnd, own := rand.New(rand.NewPCG(seed, 1)), b.Holding(Reading, netip.AddrPort{}, func() {})
			defer own.Close()
			for range 2000 {
				own.Set(rnd.IntN(1 << rnd.IntN(26)))
				n := rnd.IntN(1 << rnd.IntN(22))
				shared.Add(n)
				assert.AtMost(t, b.traffic.used.Load(), b.Size(), "bytes are in use")
				shared.Add(-n)
			}
		})
	}
	running.Wait()
	if used := b.traffic.used.Load(); used != 0 || len(b.traffic.holdings) != 0 {
		t.Errorf("%d bytes of %d holdings are left", used, len(b.traffic.holdings))
	}
}

func TestFullBudget_SparesASlowClientBesideAHugeOne(t *testing.T) {
	b, _ := newBudget()
	slow, huge := hold(t, b, Reading, mib/2), hold(t, b, Reading, 63*mib)
	slow.changed = slow.changed.Add(-2 * time.Hour)
	hold(t, b, Reading, mib)
	assert.True(t, huge.Dropped())
	assert.False(t, slow.Dropped())
}
