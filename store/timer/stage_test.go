package timer_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/disk/osfile"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/pagecache"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
	"github.com/wheelmq/wheelmq/store/timer"
)

// stageLab stages the records of a simulated commit log, which are recordGap bytes apart.
type stageLab struct {
	t       testing.TB
	disk    region.FS
	stage   *timer.Stage
	records []timer.Staged
	edition byte // changes the content of all records
}

const recordGap = 100_000

func newStageLab(t testing.TB, disk region.FS) *stageLab {
	l := &stageLab{t: t, disk: disk}
	l.open()
	return l
}

func (l *stageLab) logEnd() int64 { return int64(len(l.records)) * recordGap }

func (l *stageLab) open() (next int64) {
	l.stage = timer.NewStage(options(l.disk), func(logOffset int64, size int32, use func([]byte)) error {
		use(l.content(logOffset, size))
		return nil
	})
	return require.Value(l.stage.Load(l.logEnd()))(l.t)
}

func (l *stageLab) content(logOffset int64, size int32) []byte {
	return bytes.Repeat(fmt.Appendf(nil, "%c%d,", 'a'+l.edition, logOffset), int(size))[:size]
}

// add appends records to the log and stages them.
func (l *stageLab) add(rng *rand.Rand, n int, pause func() error) error {
	from, first := l.logEnd(), len(l.records)
	for range n {
		slot := noon + rng.Int64N(8)
		e := timer.Entry{Due: slot*1000 + 1 + rng.Int64N(1000), LogOffset: l.logEnd(), Size: 100 + rng.Int32N(8000)}
		if rng.IntN(5) == 0 {
			e.Flags = timer.Cancel
		} else {
			e.Topic = uint16(1 + rng.IntN(1+rng.IntN(6))) // the first ones get sections
		}
		l.records = append(l.records, timer.Staged{Entry: e, Slot: slot})
	}
	_, err := l.stage.Add(from, l.logEnd(), slices.Clone(l.records[first:]), pause)
	return err
}

func noPause() error { return nil }

// found asks for all records in log order, which makes the readers rewind. Each must be missing or right.
func (l *stageLab) found() (n int) {
	for _, r := range l.records {
		reader, items := l.stage.Reader(r.Slot), []timer.Item{{Entry: r.Entry}}
		if reader.Find(items); items[0].Record != nil {
			require.True(l.t, bytes.Equal(items[0].Record, l.content(r.LogOffset, r.Size)), "wrong copy of %+v", r)
			n++
		}
		reader.Close()
	}
	return n
}

func TestStage_FindsItsRecordsInAnyOrder(t *testing.T) {
	rng, l := rand.New(rand.NewPCG(1, 1)), newStageLab(t, region.NewMemory())
	for range 3 {
		require.NoError(t, l.add(rng, 300, noPause))
	}
	assert.Equal(t, l.open(), l.logEnd())
	var items []timer.Item
	for _, r := range l.records {
		if r.Slot == noon+3 {
			items = append(items, timer.Item{Entry: r.Entry})
		}
	}
	l.stage.Reader(noon + 3).Find(items)
	for _, item := range items {
		require.True(t, bytes.Equal(item.Record, l.content(item.LogOffset, item.Size)), "wrong copy of %+v", item.Entry)
	}
	assert.Equal(t, l.found(), len(l.records))
}

func TestStage_FindsAMessageWhoseTopicIsUnknown(t *testing.T) {
	l := newStageLab(t, region.NewMemory())
	require.NoError(t, l.add(rand.New(rand.NewPCG(1, 1)), 300, noPause))
	for i := range l.records {
		l.records[i].Topic = 0
	}
	assert.Equal(t, l.found(), 300)
}

// stageAll stages messages of 8 KiB.
func (l *stageLab) stageAll(entries ...timer.Entry) {
	from, first := l.logEnd(), len(l.records)
	for _, e := range entries {
		e.LogOffset, e.Size = l.logEnd(), 8<<10
		l.records = append(l.records, timer.Staged{Entry: e, Slot: (e.Due - 1) / 1000})
	}
	require.Value(l.stage.Add(from, l.logEnd(), slices.Clone(l.records[first:]), noPause))(l.t)
}

func TestStage_ATopicIsReadWithoutThePeakOfAnother(t *testing.T) {
	cache := pagecache.New(region.NewMemory())
	l, small := newStageLab(t, cache), timer.Entry{Due: noon*1000 + 900, Topic: 2}
	l.stageAll(append(slices.Repeat([]timer.Entry{{Due: noon*1000 + 1, Topic: 1}}, 500), small, small)...)
	cache.Evict("timer", math.MaxInt64)
	cache.TakeCounts()
	l.records = l.records[500:]
	assert.Equal(t, l.found(), 2)
	assert.AtMost(t, cache.TakeCounts().Bytes, 32<<10)
}

func TestStage_AFewLongTimersDoNotKeepTheWholeFile(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux frees a part of a file")
	}
	dir := t.TempDir()
	l, long := newStageLab(t, region.OS{Root: dir}), timer.Entry{Due: (noon+3600)*1000 + 1}
	defer func() { assert.NoError(t, l.stage.Close()) }()
	l.stageAll(append(slices.Repeat([]timer.Entry{{Due: noon*1000 + 1}}, 500), long, long)...)
	reader := l.stage.Reader(noon)
	reader.Find([]timer.Item{{Entry: l.records[0].Entry}})
	require.NoError(t, l.stage.Drop(noon+1))
	assert.AtLeast(t, l.stage.DiskBytes(), 500*8<<10, "while a done second is being read")
	reader.Close()
	require.NoError(t, l.stage.Drop(noon+1))
	assert.AtMost(t, l.stage.DiskBytes(), 100<<10)
	file := require.Value(osfile.Stat(filepath.Join(dir, options(nil).Dir, "00000000000000000000")))(t)
	assert.AtMost(t, file.Allocated, 100<<10)
	assert.Equal(t, l.found(), 2)
}

func TestStage_ShrinkDeletesTheNewestRuns(t *testing.T) {
	rng, l := rand.New(rand.NewPCG(1, 1)), newStageLab(t, region.NewMemory())
	for range 3 {
		require.NoError(t, l.add(rng, 100, noPause))
	}
	last := l.records[299]
	reader := l.stage.Reader(last.Slot)
	reader.Find([]timer.Item{{Entry: last.Entry}})
	before := l.stage.DiskBytes()
	next, shrunk, err := l.stage.Shrink(before - 1)
	require.NoError(t, err)
	assert.True(t, shrunk)
	assert.Equal(t, next, 200*recordGap)
	assert.Equal(t, l.found(), 200)
	assert.False(t, l.stage.Vacant(next), "its file is still being read")
	assert.Equal(t, l.stage.DiskBytes(), before)
	reader.Close()
	require.NoError(t, l.stage.Drop(0))
	assert.True(t, l.stage.Vacant(next))
	assert.Equal(t, l.stage.DiskBytes(), l.stage.Bytes())
}

// testdata/stage-1 has the run that 0.5.0 wrote for these records.
func TestStage_ReadsIndexVersion1(t *testing.T) {
	l := &stageLab{t: t, disk: region.NewMemory()}
	for i := range int64(8) {
		e := timer.Entry{Due: (noon+i%2)*1000 + 1000 - i/2%2, LogOffset: l.logEnd(), Size: 100, Topic: 1}
		l.records = append(l.records, timer.Staged{Entry: e, Slot: noon + i%2})
	}
	for _, name := range []string{"00000000000000000000", "00000000000000000000-index"} {
		require.NoError(t, l.disk.WriteFile(options(nil).Dir+"/"+name, require.Value(os.ReadFile("testdata/stage-1/"+name))(t)))
	}
	assert.Equal(t, l.open(), l.logEnd())
	assert.Equal(t, l.found(), 8)
}

func TestStage_DoesNotCopyWhatIsAdjacentInTheLog(t *testing.T) {
	l := newStageLab(t, region.NewMemory())
	var records []timer.Staged
	for i := range int64(100) {
		records = append(records, timer.Staged{Entry: timer.Entry{Due: noon*1000 + 1, LogOffset: i * 1000, Size: 900}, Slot: noon})
	}
	assert.Equal(t, require.Value(l.stage.Add(0, recordGap, records, noPause))(t), 0)
	l.records = records[:1]
	assert.Equal(t, l.open(), recordGap, "the next start continues at")
}

// After a failover, the same offsets may hold other messages with the same sizes and due times.
func TestStage_DiscardsTheRunsOfAnotherLog(t *testing.T) {
	for name, change := range map[string]func(*stageLab){
		"rewritten": func(l *stageLab) { l.edition++ },
		"shorter":   func(l *stageLab) { l.records = l.records[:50] },
	} {
		t.Run(name, func(t *testing.T) {
			l := newStageLab(t, region.NewMemory())
			require.NoError(t, l.add(rand.New(rand.NewPCG(1, 1)), 100, noPause))
			change(l)
			assert.Equal(t, l.open(), 0)
			assert.Equal(t, l.found(), 0)
			assert.Equal(t, l.files(), 0)
		})
	}
}

func (l *stageLab) files() int { return len(require.Value(l.disk.List(options(l.disk).Dir))(l.t)) }

func TestStage_AFailedRunLeavesNoFile(t *testing.T) {
	disk := region.NewMemory()
	l, rng := newStageLab(t, disk), rand.New(rand.NewPCG(1, 1))
	stopped := errors.New("stopped")
	assert.ErrorIs(t, l.add(rng, 100, func() error { return stopped }), stopped)
	disk.SetLimit(8192)
	assert.ErrorIs(t, l.add(rng, 100, noPause), region.ErrNoSpace)
	assert.Equal(t, l.files(), 0)
	assert.Equal(t, l.stage.End(), 0)
	assert.Equal(t, l.stage.DiskBytes(), 0)
}

func (l *stageLab) inOrAfter(second int64) int {
	return len(slices.DeleteFunc(slices.Clone(l.records), func(r timer.Staged) bool { return r.Slot < second }))
}

func TestStage_KeepsADroppedRunForItsReader(t *testing.T) {
	l := newStageLab(t, region.NewMemory())
	require.NoError(t, l.add(rand.New(rand.NewPCG(1, 1)), 100, noPause))
	reader := l.stage.Reader(l.records[0].Slot)
	reader.Find([]timer.Item{{Entry: l.records[0].Entry}})
	require.NoError(t, l.stage.Drop(noon+7))
	assert.Equal(t, l.found(), l.inOrAfter(noon+7), "while its last second is pending")
	require.NoError(t, l.stage.Drop(noon+8))
	assert.Equal(t, [2]int{l.found(), l.files()}, [2]int{0, 2})
	reader.Close()
	require.NoError(t, l.stage.Drop(noon+8))
	assert.Equal(t, l.files(), 0)
}

// The power is cut at every sync. The runs that were complete must be whole, and no copy may be wrong.
func TestPowerCut_StagedCopiesAreRightOrMissing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(max(1, crashClones(t)/100)) {
		rng, disk := rand.New(rand.NewPCG(seed, 3)), region.NewMemory()
		l, complete, cuts := newStageLab(t, disk), 0, 0
		disk.OnSync(func() {
			after := &stageLab{t: t, disk: disk.PowerCut(rng), records: l.records}
			after.open()
			assert.AtMost(t, complete, after.found(), "seed %d", seed)
			cuts++
		})
		for range 2 {
			require.NoError(t, l.add(rng, 300, func() error { disk.WriteBack(rng); return nil }))
			complete = len(l.records)
		}
		assert.AtMost(t, 6, cuts)
	}
}

func FuzzStageIndex(f *testing.F) {
	seed := newStageLab(f, region.NewMemory())
	require.NoError(f, seed.add(rand.New(rand.NewPCG(1, 1)), 40, noPause))
	name := options(seed.disk).Dir + "/00000000000000000000"
	index, run := require.Value(seed.disk.ReadFile(name+"-index"))(f), require.Value(seed.disk.ReadFile(name))(f)
	f.Add(index[:len(index)-4])
	f.Fuzz(func(t *testing.T, body []byte) {
		disk := region.NewMemory()
		disk.SetLimit(1 << 20)
		l := &stageLab{t: t, disk: disk, records: seed.records}
		sealed := binary.BigEndian.AppendUint32(slices.Clone(body), crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
		require.NoError(t, errors.Join(l.disk.WriteFile(name+"-index", sealed), l.disk.WriteFile(name, run)))
		l.open()
		l.found()
	})
}
