package timer_test

import (
	"errors"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
	"github.com/wheelmq/wheelmq/store/timer"
)

// Prefaulting after an Open must preserve the partly used last page of a segment.
func TestFar_GrowsOnAfterAnOpen(t *testing.T) {
	t.Parallel()
	const chunk = 1 << 20
	for name, fs := range map[string]region.FS{"os": region.OS{Root: t.TempDir()}, "memory": region.NewMemory()} {
		var log []logged
		rng := rand.New(rand.NewPCG(7, uint64(chunk)))
		var d *driver
		for range 3 {
			d = newDriver(fs, &log, chunk)
			require.NoError(t, d.open(anyEnd), name)
			d.now = max(d.now, noon)
			send(rng, &log, d.now, 100)
			require.NoError(t, errors.Join(d.jobs(), d.take(), d.save(), d.tl.Close()), name)
		}
		d = newDriver(fs, &log, chunk)
		require.NoError(t, d.open(anyEnd), name)
		require.NoError(t, d.deliver(noon+61*86_400), name)
		assert.NoError(t, d.complete(nil), name)
		assert.NoError(t, d.tl.Close())
	}
}

// Records beyond a saved state must not reappear in a later scan, on any kind of disk.
func TestFar_NothingIsLeftBehindTheEnd(t *testing.T) {
	t.Parallel()
	for name, fs := range map[string]region.FS{"os": region.OS{Root: t.TempDir()}, "memory": region.NewMemory()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			open := func(saved *timer.State) *timer.Timeline {
				t.Helper()
				tl := require.Value(timer.Open(options(fs), saved, math.MaxInt64))(t)
				tl.Prepare(noon * 1000)
				return tl
			}
			tl, offset := open(nil), int64(0)
			add := func(n int) {
				t.Helper()
				for range n {
					second := int64(noon + 200*3600)
					e := timer.Entry{Due: second*1000 + 1, LogOffset: offset, Size: 200}
					require.NoError(t, tl.Add(e, second, recordOf(offset, 200)))
					offset += 200
				}
			}
			add(3)
			saved, err := tl.State()
			require.NoError(t, errors.Join(err, tl.Sync()))
			add(300)
			states := []*timer.State{nil, saved, nil}
			for i, want := range []int64{303, 3, 3} {
				require.NoError(t, tl.Close())
				tl = open(states[i])
				if stats := tl.Stats(); stats.Far != want || stats.Damaged != 0 {
					t.Fatalf("open %d: %d far entries, %d damaged, want %d", i, stats.Far, stats.Damaged, want)
				}
			}
			require.NoError(t, tl.Close())
		})
	}
}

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
	disk := region.NewMemory()
	d := startDriver(t, disk, &log, 8192)
	require.NoError(t, d.take())
	disk.FailSyncs("timer", true)
	first := d.save()
	disk.FailSyncs("timer", false)
	second := d.save()
	require.True(t, errors.Is(first, timer.ErrBroken) && errors.Is(second, timer.ErrBroken), "the saves returned %v and %v", first, second)
	d = startDriver(t, disk, &log, 8192)
	require.NoError(t, errors.Join(d.take(), d.save()))
	d = startDriver(t, disk.Crash(), &log, 8192)
	require.NoError(t, errors.Join(d.deliver(noon+86_400), d.complete(nil)))
}
