package timer_test

import (
	"flag"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/store/region"
	"github.com/wheelmq/wheelmq/store/timer"
)

func TestMain(m *testing.M) {
	// Each check writes many files. -rapid.checks on the command line wins.
	if err := flag.Set("rapid.checks", "40"); err != nil {
		panic(err)
	}
	m.Run()
}

const (
	noon   = int64(1_800_000_000) / 3600 * 3600 // a whole hour, seconds
	anyEnd = int64(1) << 40                     // of a CommitLog that holds everything
)

func options(fs region.FS) timer.Options {
	return timer.Options{FS: fs, Dir: "timer/delay", Log: testlog.Quiet(), ChunkSize: 4096}
}

func open(t testing.TB, fs region.FS, saved *timer.State) *timer.Timeline {
	t.Helper()
	tl, err := timer.Open(options(fs), saved, anyEnd)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, tl.Close()) })
	return tl
}

// fresh is an empty Timeline at noon.
func fresh(t testing.TB, fs region.FS) *timer.Timeline {
	t.Helper()
	tl := open(t, fs, nil)
	require.Equal(t, len(tl.Prepare(noon*1000)), 0, "jobs for nothing")
	return tl
}

// entry is the n-th message, due some ms after noon.
func entry(n, ms int64) timer.Entry {
	return timer.Entry{Due: noon*1000 + ms, LogOffset: n * 100, Size: 100}
}

func add(t testing.TB, tl *timer.Timeline, entries ...timer.Entry) {
	t.Helper()
	for _, e := range entries {
		require.NoError(t, tl.Add(e, e.Due/1000, nil))
	}
}

// read is what a second has.
func read(tl *timer.Timeline, second int64) ([]timer.Entry, error) {
	r, err := tl.Read(second)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	var got []timer.Entry
	for {
		item, ok := r.Next()
		if !ok {
			return got, r.Err()
		}
		got = append(got, item.Entry)
	}
}

func expect(t testing.TB, tl *timer.Timeline, second int64, want ...timer.Entry) {
	t.Helper()
	got, err := read(tl, second)
	require.NoError(t, err)
	assert.EqualSlices(t, got, want, "second %d", second)
	assert.Equal(t, tl.Count(second), int64(len(want)), "second %d counts this many entries, not %d", second, len(want))
}

func TestTimeline_ReadsInArrivalOrder(t *testing.T) {
	t.Parallel()
	tl := fresh(t, region.NewMemory())
	var first, second []timer.Entry
	for n := range int64(500) {
		first = append(first, entry(2*n, 1999-n))
		second = append(second, entry(2*n+1, 3000+n))
		add(t, tl, first[n], second[n])
		if n == 100 || n == 130 {
			_, err := tl.State()
			require.NoError(t, err)
		}
	}
	expect(t, tl, noon+1, first...)
	expect(t, tl, noon+3, second...)
	expect(t, tl, noon+2)
	s := tl.Stats()
	assert.True(t, s.Near == 1000 && s.Far == 0 && s.Damaged == 0, s)
}

func TestTimeline_LowWatermarkMovesOverWhatIsDone(t *testing.T) {
	t.Parallel()
	tl := fresh(t, region.NewMemory())
	add(t, tl, entry(1, 5_000), entry(2, 3_600_500), entry(3, 5_100))
	assert.ErrorIs(t, tl.Done(noon+6), timer.ErrPending, "a pending second was passed over")
	for _, want := range []int64{noon + 5, noon + 3600} {
		got, ok := tl.Next()
		require.True(t, ok, "next is %d, %v, not %d", got, ok, want)
		require.Equal(t, got, want)
		err := tl.Done(got)
		require.True(t, err == nil && tl.LowWatermark() == got+1, "the low watermark is %d: %v", tl.LowWatermark(), err)
		expect(t, tl, got)
	}
	second, ok := tl.Next()
	assert.False(t, ok, "next is %d", second)
	assert.ErrorIs(t, tl.Add(entry(4, 1000), noon+1, nil), timer.ErrDone, "a done second took an entry")
	assert.ErrorIs(t, tl.Done(tl.NearEnd()), timer.ErrNotReady, "a far second is done")
	tl.Rewind(noon + 2)
	add(t, tl, entry(5, 2_000), entry(6, 5_000))
	expect(t, tl, noon+2, entry(5, 2_000))
	expect(t, tl, noon+5, entry(6, 5_000))
}
