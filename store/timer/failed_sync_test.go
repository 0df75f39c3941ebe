package timer_test

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/store/region"
	"github.com/wheelmq/wheelmq/store/timer"
)

// Without a checkpoint the next start takes the far files as it finds them in memory.
func TestFailedSync_IsFinalAndTheNextStartWritesAgain(t *testing.T) {
	t.Parallel()
	var log []logged
	for i := range int64(100) {
		var one []logged
		send(rand.New(rand.NewPCG(1, 1)), &one, noon, 1)
		l := one[0]
		l.slot, l.Due, l.LogOffset = noon+5*3600, (noon+5*3600)*1000+1, i*int64(l.Size)
		log = append(log, l)
	}
	start := func(disk *region.Memory) *driver {
		d := newDriver(disk, &log, 8192)
		d.now = noon
		require.NoError(t, d.open(anyEnd))
		return d
	}
	disk := region.NewMemory()
	d := start(disk)
	require.NoError(t, d.take())
	disk.FailSyncs("timer", true)
	first := d.save()
	disk.FailSyncs("timer", false)
	if second := d.save(); !errors.Is(first, timer.ErrBroken) || !errors.Is(second, timer.ErrBroken) {
		t.Fatalf("the saves returned %v and %v", first, second)
	}
	d = start(disk)
	require.NoError(t, errors.Join(d.take(), d.save()))
	d = start(disk.Crash())
	require.NoError(t, errors.Join(d.deliver(noon+86_400), d.complete(nil)))
}
