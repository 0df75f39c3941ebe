package timer_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/require"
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
			for _, step := range []func() error{d.jobs, d.take, d.save, func() error { return d.tl.Close() }} {
				require.NoError(t, step(), name)
			}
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
				tl, err := timer.Open(options(fs), saved, math.MaxInt64)
				require.NoError(t, err)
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
			if err == nil {
				err = tl.Sync()
			}
			require.NoError(t, err)
			add(300)
			for i, want := range []int64{303, 3, 3} {
				require.NoError(t, tl.Close())
				by := saved
				if i != 1 {
					by = nil
				}
				tl = open(by)
				if stats := tl.Stats(); stats.Far != want || stats.Damaged != 0 {
					t.Fatalf("open %d: %d far entries, %d damaged, want %d", i, stats.Far, stats.Damaged, want)
				}
			}
			require.NoError(t, tl.Close())
		})
	}
}
