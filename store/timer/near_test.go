package timer_test

import (
	"runtime"
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
	"github.com/wheelmq/wheelmq/store/timer"
)

// Adding works when more seconds have entries than there are open blocks.
func TestTimeline_HasFewOpenBlocks(t *testing.T) {
	t.Parallel()
	disk := region.NewMemory()
	tl := fresh(t, disk)
	tl.Rewind(noon - 12*3600)
	want := make(map[int64][]timer.Entry)
	for n := range int64(40_000) {
		second := noon - 12*3600 + n*7919%(13*3600)
		e := timer.Entry{Due: second * 1000, LogOffset: n, Size: 1}
		add(t, tl, e)
		want[second] = append(want[second], e)
	}
	for second, entries := range want {
		expect(t, tl, second, entries...)
	}
	s, err := tl.State()
	require.NoError(t, err)
	again := open(t, disk, s)
	for second, entries := range want {
		expect(t, again, second, entries...)
	}
}

// TestSync_RunsBesideItsOwner is for the race detector.
func TestSync_RunsBesideItsOwner(t *testing.T) {
	t.Parallel()
	disk := region.NewMemory()
	tl := fresh(t, disk)
	n := int64(0)
	some := func() {
		for range 700 {
			add(t, tl, entry(n, n%20*1000))
			n++
		}
	}
	some()
	for range 20 {
		s, err := tl.State()
		require.NoError(t, err)
		var wg sync.WaitGroup
		wg.Go(func() { assert.NoError(t, tl.Sync()) })
		some()
		second, _ := tl.Next()
		_, err = read(tl, second)
		assert.NoError(t, err)
		wg.Wait()
		tl.Saved(s)
	}
}

// A Reader stays valid after its second is done and checkpointed.
func saveState(t *testing.T, tl *timer.Timeline) {
	t.Helper()
	s, err := tl.State()
	require.NoError(t, err)
	require.NoError(t, tl.Sync())
	tl.Saved(s)
}

func TestReader_OutlivesItsFiles(t *testing.T) {
	t.Parallel()
	disk := region.OS{Root: t.TempDir()}
	tl := fresh(t, disk)
	for n := range int64(1000) {
		add(t, tl, entry(n, 0))
	}
	r, err := tl.Read(noon)
	require.NoError(t, err)
	saveState(t, tl)
	require.NoError(t, tl.Done(noon))
	saveState(t, tl)
	for n := range int64(1000) {
		if item, ok := r.Next(); !ok || item.Entry != entry(n, 0) {
			t.Fatalf("entry %d is %+v, %v: %v", n, item, ok, r.Err())
		}
	}
	r.Close()
	saveState(t, tl)
	names := files(t, disk)
	assert.AtMost(t, len(names), 1, "%v is left of nothing", names)
}

func TestBrowser_ReadsNearEntriesInTheirFiles(t *testing.T) {
	const entries = 20_000
	disk := region.OS{Root: t.TempDir()}
	tl := fresh(t, disk)
	for n := range int64(entries) {
		add(t, tl, entry(n, 0))
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	b := tl.Browse(noon, noon+1)
	runtime.ReadMemStats(&after)
	if bytes := after.TotalAlloc - before.TotalAlloc; bytes > 4*entries {
		t.Errorf("the snapshot takes %d bytes", bytes)
	}
	require.NoError(t, tl.Done(noon))
	saveState(t, tl)
	for _, b := range []*timer.Browser{b.Clone(), b} {
		for n := range int64(entries) {
			if _, item, ok := b.Next(); !ok || item.Entry != entry(n, 0) {
				t.Fatalf("entry %d is %+v, %v: %v", n, item, ok, b.Err())
			}
		}
		b.Close()
		saveState(t, tl)
	}
	names := files(t, disk)
	assert.AtMost(t, len(names), 1, names)
}

func TestAdd_AllocatesNothing(t *testing.T) {
	tl := fresh(t, region.NewMappedMemory())
	n := int64(0)
	one := func() {
		add(t, tl, timer.Entry{Due: (noon + n%3600) * 1000, LogOffset: n, Size: 1})
		n++
	}
	for range 4000 {
		one()
	}
	// Only new files allocate, once for thousands of entries.
	assert.AtMost(t, testing.AllocsPerRun(10_000, one), 0.1, "allocations")
}
