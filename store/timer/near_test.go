package timer_test

import (
	"errors"
	"math"
	"path"
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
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
	s := require.Value(tl.State())(t)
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
		s := require.Value(tl.State())(t)
		var wg sync.WaitGroup
		wg.Go(func() { assert.NoError(t, tl.Sync()) })
		some()
		second, _ := tl.Next()
		_, err := read(tl, second)
		assert.NoError(t, err)
		wg.Wait()
		tl.Saved(s)
	}
}

func TestMarkSaved_LeavesTheDeletionsToItsCaller(t *testing.T) {
	t.Parallel()
	disk := &removalCounter{FS: region.NewMemory()}
	tl := fresh(t, disk)
	for n := range int64(1000) {
		add(t, tl, entry(n, 0))
	}
	saveState(t, tl)
	require.NoError(t, tl.Done(noon))
	s := require.Value(tl.State())(t)
	require.NoError(t, tl.Sync())
	removeFiles := tl.MarkSaved(s)
	assert.Equal(t, disk.removed, 0)

	var removing sync.WaitGroup
	removing.Go(removeFiles)
	for n := range int64(1000) {
		add(t, tl, entry(1000+n, 1000))
	}
	removing.Wait()
	assert.NotEqual(t, disk.removed, 0)
	require.Len(t, require.Value(read(tl, noon+1))(t), 1000)
}

type removalCounter struct {
	region.FS
	removed int
}

func (c *removalCounter) Remove(name string) error {
	c.removed++
	return c.FS.Remove(name)
}

func saveState(t *testing.T, tl *timer.Timeline) {
	t.Helper()
	s := require.Value(tl.State())(t)
	require.NoError(t, tl.Sync())
	tl.Saved(s)
}

// A Reader stays valid after its second is done and checkpointed.
func TestReader_OutlivesItsFiles(t *testing.T) {
	t.Parallel()
	disk := region.OS{Root: t.TempDir()}
	tl := fresh(t, disk)
	for n := range int64(1000) {
		add(t, tl, entry(n, 0))
	}
	r := require.Value(tl.Read(noon))(t)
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
	assert.AtMost(t, len(files(t, disk)), 1, "files are left of nothing")
}

func TestBrowser_ReadsNearEntriesInTheirFiles(t *testing.T) {
	const entries = 20_000
	disk := region.OS{Root: t.TempDir()}
	tl := fresh(t, disk)
	for n := range int64(entries) {
		add(t, tl, entry(n, 0))
	}
	var b *timer.Browser
	assert.AtMost(t, fixture.Allocated(func() { b = tl.Browse(noon, noon+1) }), 4*entries, "the bytes of the snapshot")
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
	assert.AtMost(t, len(files(t, disk)), 1, "files are left of nothing")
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

const logDir = "timer/delay/timerlog"

// checkpointed is a disk with a Timeline of 300 entries in two seconds, and its state.
func checkpointed(t *testing.T) (*region.Memory, *timer.State) {
	t.Helper()
	disk := region.NewMemory()
	tl := fresh(t, disk)
	for n := range int64(300) {
		add(t, tl, entry(n, n%2*1000+n))
	}
	s := require.Value(tl.State())(t)
	require.NoError(t, tl.Sync())
	return disk.Crash(), s
}

// files are the names of the timer log's files, in order.
func files(t *testing.T, disk region.FS) []string {
	t.Helper()
	entries := require.Value(disk.List(logDir))(t)
	return lists.Map(entries, func(e region.Entry) string { return path.Join(logDir, e.Name) })
}

func TestOpen_ReportsFilesThatAreMissingOrCut(t *testing.T) {
	t.Parallel()
	disk, s := checkpointed(t)
	for i, name := range files(t, disk) {
		for _, left := range []int{-1, 1, 2000} {
			damaged := disk.Crash()
			require.NoError(t, damaged.Remove(name))
			if left >= 0 {
				require.NoError(t, damaged.WriteFile(name, make([]byte, left)))
			}
			_, err := timer.Open(options(damaged), s, anyEnd)
			assert.ErrorIs(t, err, timer.ErrDamaged, "file %d, %d bytes left of it", i, left)
			// The owner goes on without the state.
			expect(t, fresh(t, damaged), noon)
			assert.Len(t, files(t, damaged), 0)
		}
	}
}

// TestRead_ReportsEveryFlippedBit flips each of them.
func TestRead_ReportsEveryFlippedBit(t *testing.T) {
	t.Parallel()
	disk, s := checkpointed(t)
	tl := open(t, disk, s)
	sound := make(map[int64]int)
	for _, second := range []int64{noon, noon + 1} {
		sound[second] = len(require.Value(read(tl, second))(t))
	}
	covered := 0
	for _, name := range files(t, disk) {
		r := require.Value(disk.Open(name, 0))(t)
		for i := range r.Bytes() {
			r.Bytes()[i] ^= 1 << (i % 8)
			covered += damagedBy(t, tl, sound)
			r.Bytes()[i] ^= 1 << (i % 8)
		}
	}
	assert.AtLeast(t, covered, 300*16, "flipped bits that were reported")
	assert.NotEqual(t, tl.Stats().Damaged, 0, "the statistics know of no damage")
}

// damagedBy reads everything, and returns 1 when damage is reported. Without a report nothing
// may be missing.
func damagedBy(t *testing.T, tl *timer.Timeline, sound map[int64]int) (reported int) {
	t.Helper()
	for second, want := range sound {
		entries, err := read(tl, second)
		switch {
		case errors.Is(err, timer.ErrDamaged):
			reported = 1
		case err != nil || len(entries) != want:
			t.Fatalf("%d of %d entries: %v", len(entries), want, err)
		}
	}
	return reported
}

func TestRead_GivesWhatIsSoundOfADamagedSecond(t *testing.T) {
	t.Parallel()
	disk := region.NewMemory()
	tl := fresh(t, disk)
	var all []timer.Entry
	for n := range int64(150) {
		all = append(all, entry(n, n))
		add(t, tl, all[n])
	}
	r := require.Value(disk.Open(files(t, disk)[0], 0))(t)
	r.Bytes()[100] ^= 1 // in the first block of 64
	got, err := read(tl, noon)
	if !errors.Is(err, timer.ErrDamaged) || len(got) != 150-64 || got[0] != all[64] || got[85] != all[149] {
		t.Errorf("%d entries, %v", len(got), err)
	}
	reader := require.Value(tl.Read(noon))(t)
	defer reader.Close()
	if from, to, ok := reader.Missing(); !ok || from != all[0].LogOffset || to != all[64].LogOffset {
		t.Errorf("missing is what lies from %d to %d, %v", from, to, ok)
	}
	assert.Equal(t, tl.Stats().Damaged, 64)
	// Other seconds are as they were.
	add(t, tl, entry(1000, 5000))
	from, to, ok := require.Value(tl.Read(noon + 5))(t).Missing()
	assert.False(t, ok, "of a sound second the records from %d to %d are missing", from, to)
	expect(t, tl, noon+5, entry(1000, 5000))
}

func TestOpen_DeletesWhatTheStateDoesNotName(t *testing.T) {
	t.Parallel()
	disk, s := checkpointed(t)
	for _, name := range []string{"00000000000000409600", "x"} {
		require.NoError(t, disk.WriteFile(path.Join(logDir, name), make([]byte, 4096)))
	}
	open(t, disk, s)
	assert.Len(t, files(t, disk), len(s.Chunks), s.Chunks)
}

func TestOpen_CutsAtTheEndOfTheCommitLog(t *testing.T) {
	t.Parallel()
	disk, s := checkpointed(t)
	// Entry n begins at 100 n.
	tl := require.Value(timer.Open(options(disk), s, 20_000))(t)
	defer tl.Close()
	assert.Equal(t, tl.Stats().Near, 200)
	e := entry(200, 200)
	add(t, tl, e)
	got, err := read(tl, noon)
	assert.True(t, err == nil && len(got) == 101 && got[99] == entry(198, 198) && got[100] == e, "%d entries, %v", len(got), err)
	again, err := tl.State()
	assert.True(t, err == nil && again.LogMax == 20_100, "the last record ends at %d: %v", again.LogMax, err)
}

func TestAdd_ThatFailsChangesNothing(t *testing.T) {
	t.Parallel()
	disk := region.NewMemory()
	tl := fresh(t, disk)
	all := lists.Of(63, func(n int) timer.Entry { return entry(int64(n), int64(n)) })
	add(t, tl, all...)
	disk.SetLimit(1)
	last := entry(63, 63)
	for range 3 {
		require.ErrorIs(t, tl.Add(last, noon, nil), region.ErrNoSpace, "on a full disk")
		_, err := tl.State()
		require.ErrorIs(t, err, region.ErrNoSpace, "a state of a full disk")
		expect(t, tl, noon, all...)
	}
	// Where no block is full there is room.
	add(t, tl, entry(64, 9000))
	disk.SetLimit(0)
	add(t, tl, last)
	expect(t, tl, noon, append(all, last)...)
	expect(t, tl, noon+9, entry(64, 9000))
}

func TestAdd_RefusesWhatCannotBeKept(t *testing.T) {
	t.Parallel()
	tl := fresh(t, region.NewMemory())
	for name, e := range map[string]timer.Entry{
		"no size":         {Due: noon * 1000},
		"negative offset": {Due: noon * 1000, Size: 1, LogOffset: -1},
		"due far later":   {Due: noon*1000 + 32_768, Size: 1},
	} {
		assert.ErrorIs(t, tl.Add(e, noon, nil), timer.ErrInvalid, name)
	}
	assert.ErrorIs(t, tl.Add(entry(1, 0), math.MaxInt64/1000, nil), timer.ErrInvalid, "a second past all time")
	s := tl.Stats()
	assert.Equal(t, s.Entries(), 0, s)
	// A second may hold overdue messages, and cancels with any due time.
	late := entry(1, -500)
	cancel := timer.Entry{Due: noon*1000 + 99_000, LogOffset: 7, Size: 9, Flags: timer.Cancel}
	for _, e := range []timer.Entry{late, cancel} {
		require.NoError(t, tl.Add(e, noon, nil))
	}
	cancel.Due = noon*1000 + math.MaxInt16
	expect(t, tl, noon, late, cancel)
}
