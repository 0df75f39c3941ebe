package store

import (
	"errors"
	"fmt"
	"sort"

	"github.com/wheelmq/wheelmq/store/region"
)

// A queue reserves a quarter of its length at a time, within these bounds. Thousands of small queues must not take a
// full file each.
const (
	reserveStep    = 16 << 10
	maxReserveStep = 256 << 10
)

// ensure makes room for the next n units, so that publishing them cannot fail. Caller holds
// the append lock.
func (q *ConsumeQueue) ensure(n int) error {
	if q.hasRoom(n) {
		return nil
	}
	end := (q.next + int64(n)) * UnitSize
	q.mu.Lock()
	defer q.mu.Unlock()
	q.chooseWay()
	if !q.direct {
		return q.table.tails.room()
	}
	before := q.reserved.Load()
	if err := q.reserve(q.next*UnitSize, end); err != nil {
		return err
	}
	// Batches will fill the new pages soon, and one call is cheaper than a fault for each.
	if f := q.fileOf(before); n > 1 && before > 0 && f != nil && f.hold() == nil {
		defer f.drop()
		f.region.Prefault(int(before-f.start), int(q.reserved.Load()-f.start))
	}
	return nil
}

// hasRoom reports whether n more units have their space. Caller holds the append lock.
func (q *ConsumeQueue) hasRoom(n int) bool {
	if q.hasTail() {
		return q.table.tails.room() == nil
	}
	return (q.next+int64(n))*UnitSize <= q.reserved.Load()
}

// reserve makes the bytes [from, to) writable. Caller holds mu.
func (q *ConsumeQueue) reserve(from, to int64) error {
	for at := max(from, q.reserved.Load()); at < to; at = q.reserved.Load() {
		if err := q.extend(at); err != nil {
			return err
		}
	}
	return nil
}

// extend reserves the next step from at and keeps its file mapped. Caller holds mu.
func (q *ConsumeQueue) extend(at int64) error {
	f := q.fileOf(at)
	if f == nil {
		var err error
		if f, err = q.fileFor(at); err != nil {
			return err
		}
		q.addFile(f)
	}
	if err := f.hold(); err != nil {
		return err
	}
	defer f.drop()
	from := at - f.start
	to := min(from+min(max(at/4, reserveStep), maxReserveStep), q.fileSize)
	err := f.region.Reserve(int(from), int(to))
	if errors.Is(err, region.ErrNoSpace) {
		// A single page may still fit.
		to = min(from+pageSize, q.fileSize)
		err = f.region.Reserve(int(from), int(to))
	}
	if err != nil {
		return err
	}
	f.writing.Store(true)
	q.reserved.Store(f.start + to)
	return nil
}

// fileFor returns the queue's next file, for byte position at. A first file gets fillers before its first unit. Only
// the queue's writer calls it.
func (q *ConsumeQueue) fileFor(at int64) (*file, error) {
	if err := q.eraseEarlier(); err != nil {
		return nil, err
	}
	start := at - at%q.fileSize
	f := q.newFile(fmt.Sprintf("%s/%020d", q.dir, start), start)
	if len(*q.files.Load()) == 0 && at > start {
		if err := f.fillTo(at - start); err != nil {
			f.discard()
			return nil, errors.Join(err, q.table.fs.Remove(f.name))
		}
	}
	return f, nil
}

func (q *ConsumeQueue) newFile(name string, start int64) *file {
	f := newFile(q.table.fs, q.table.budget, name, start, q.fileSize)
	f.short.Store(start == 0)
	return f
}

// addFile requires mu.
func (q *ConsumeQueue) addFile(f *file) {
	files := *q.files.Load()
	grown := append(append(make([]*file, 0, len(files)+1), files...), f)
	q.files.Store(&grown)
}

// fillTo writes filler units up to end.
func (f *file) fillTo(end int64) error {
	if err := f.hold(); err != nil {
		return err
	}
	defer f.drop()
	if err := f.region.Reserve(0, int(end)); err != nil {
		return err
	}
	for i := int64(0); i < end; i += UnitSize {
		encodeUnit(f.b[i:], Unit{Size: FillerSize})
	}
	return nil
}

// sync makes the units in the files durable. Calls must not overlap.
func (q *ConsumeQueue) sync() error {
	q.dirty.Store(false)
	from, to := q.synced*UnitSize, q.filed()*UnitSize
	for _, f := range *q.files.Load() {
		lo, hi := max(from-f.start, 0), min(max(to, q.cleared)-f.start, q.fileSize)
		if hi <= lo {
			continue
		}
		if err := f.sync(lo, hi); err != nil {
			if q.isGone() {
				return nil
			}
			return err
		}
	}
	if err := q.syncNames(to); err != nil {
		return err
	}
	q.markSynced(to / UnitSize)
	return nil
}

// syncNames syncs the directory if files were created or removed.
func (q *ConsumeQueue) syncNames(to int64) error {
	if q.removed {
		return q.table.fs.SyncDir(q.dir)
	}
	for _, f := range *q.files.Load() {
		if f.start >= q.named && f.start < to {
			return q.table.fs.SyncDir(q.dir)
		}
	}
	return nil
}

// markSynced records that the units below end are durable and allows full files to be unmapped.
func (q *ConsumeQueue) markSynced(end int64) {
	q.synced = end
	q.cleared = 0
	q.removed = false
	q.named = max(q.named, end*UnitSize)
	for _, f := range *q.files.Load() {
		if f.start+f.size <= end*UnitSize {
			f.writing.Store(false)
		}
	}
}

// SetMin raises the first readable offset. It never lowers it.
func (q *ConsumeQueue) SetMin(offset int64) {
	for old := q.min.Load(); offset > old && offset <= q.max.Load(); old = q.min.Load() {
		if q.min.CompareAndSwap(old, offset) {
			return
		}
	}
}

// raiseMin skips the units whose records are below logMin.
func (q *ConsumeQueue) raiseMin(logMin, logEnd int64) {
	if q.oldest.Load() >= logMin {
		return
	}
	expired := func(offset int64) bool {
		u, ok := q.Unit(offset)
		return ok && u.CommitLogOffset >= 0 && u.CommitLogOffset < logMin
	}
	lo, hi := q.Min(), q.Max()
	for lo < hi {
		mid := lo + (hi-lo)/2
		// One damaged unit must not hide the messages before it.
		if expired(mid) && (mid == lo || expired(mid-1)) {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	q.SetMin(lo)
	if u, ok := q.Unit(lo); ok {
		q.noteOldest(u, logEnd)
	}
}

// noteOldest remembers the first readable unit, so that retention need not read a queue that loses nothing. A unit that
// points past a limit is damaged.
func (q *ConsumeQueue) noteOldest(u Unit, limit int64) {
	if u.CommitLogOffset < limit {
		q.oldest.Store(u.CommitLogOffset)
	}
}

// unitsBelow returns the queue offset of the first unit, hidden or not, whose record is not below a log offset.
func (q *ConsumeQueue) unitsBelow(logOffset int64) int64 {
	first := q.first()
	return first + int64(sort.Search(int(max(0, q.Min()-first)), func(i int) bool {
		u, err := q.unitAt(first + int64(i))
		return err != nil || u.CommitLogOffset >= logOffset
	}))
}

// deleteHead removes the files below a queue offset. It keeps the file with the last durable unit, which preserves the
// queue's end. Caller holds Store.flushMu.
func (q *ConsumeQueue) deleteHead(below int64) error {
	q.mu.Lock()
	files := *q.files.Load()
	n := 0
	for n < len(files)-1 && files[n].start+files[n].size < min(below, q.synced)*UnitSize {
		n++
	}
	if n > 0 {
		rest := append(make([]*file, 0, len(files)-n), files[n:]...)
		q.files.Store(&rest)
	}
	q.mu.Unlock()
	if n == 0 {
		return nil
	}
	for _, f := range files[:n] {
		f.discard()
	}
	return removeBelow(q.table.fs, q.dir, files[n].start)
}
