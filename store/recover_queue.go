package store

import (
	"fmt"
	"math"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
)

// clearStep is how much of a queue file is checked for stale units at a time.
const clearStep = reserveStep

// gapSize is the size of a damaged unit that had none. No record has it, so the unit still counts as damaged.
const gapSize = 1

// lastUnit describes what was once the last unit in a queue's files. It spares recovery and checkpoints the mapping of
// every quiet queue. The zero value describes nothing.
type lastUnit struct {
	next      int64 // the queue offset after it
	recordEnd int64 // the log offset after its record
	final     bool  // only zeros followed it in its file
}

// lastUnitOf describes the last of some encoded units that end at a queue offset.
func lastUnitOf(next int64, units []byte) lastUnit {
	u := DecodeUnit(units[len(units)-UnitSize:])
	if !u.endsBy(math.MaxInt64) {
		return lastUnit{}
	}
	return lastUnit{next: next, recordEnd: u.CommitLogOffset + int64(u.Size)}
}

// first returns the queue offset at which the first file starts, or will start.
func (q *ConsumeQueue) first() int64 {
	if files := *q.files.Load(); len(files) > 0 {
		return files[0].start / UnitSize
	}
	if start := q.tailStart.Load(); start != noTail {
		return start - start%(q.fileSize/UnitSize)
	}
	return 0
}

// unitAt reads a unit regardless of Min and Max.
func (q *ConsumeQueue) unitAt(offset int64) (_ Unit, err error) {
	defer pagefault.Arm().Catch(&err)
	if q.isLight() {
		return q.light.unit(offset)
	}
	var one [1]Unit
	if q.hasTail() && q.readTail(offset, one[:]) == 1 {
		return one[0], nil
	}
	if len(*q.files.Load()) == 0 && offset >= q.first() && offset < q.Min() {
		return Unit{Size: FillerSize}, nil // as the first file will have it
	}
	f := q.fileOf(offset * UnitSize)
	if f == nil {
		return Unit{}, fmt.Errorf("store: the queue file for unit %d of %s is missing", offset, q.dir)
	}
	if err := f.hold(); err != nil {
		return Unit{}, err
	}
	defer f.drop()
	return DecodeUnit(f.b[offset*UnitSize-f.start:]), nil
}

// below returns the offset after the last unit below n whose record ends by logEnd.
func (q *ConsumeQueue) below(n, logEnd int64) (int64, error) {
	q.mu.Lock()
	last := q.last
	q.mu.Unlock()
	for first := q.first(); n > first; n-- {
		if n == last.next && last.recordEnd <= logEnd {
			break
		}
		u, err := q.unitAt(n - 1)
		if err != nil {
			return 0, err
		}
		if u.endsBy(logEnd) {
			break
		}
	}
	return n, nil
}

// endsBy reports whether a unit names a record that ends by a log offset.
func (u Unit) endsBy(logEnd int64) bool {
	return isWritten(u) && u.Size != FillerSize && u.CommitLogOffset >= 0 && u.CommitLogOffset <= logEnd-int64(u.Size)
}

// overwrite replaces a unit in an existing file.
func (q *ConsumeQueue) overwrite(offset int64, u Unit) error {
	if err := q.writeTail(); err != nil {
		return err
	}
	defer q.forgetBookmarks()
	q.last = lastUnit{}
	q.oldest.Store(0)
	f := q.fileOf(offset * UnitSize)
	if err := f.hold(); err != nil {
		return err
	}
	defer f.drop()
	at := offset*UnitSize - f.start
	if err := f.region.Reserve(int(at), int(at+UnitSize)); err != nil {
		return err
	}
	encodeUnit(f.b[at:], u)
	q.markUnsynced(offset)
	return nil
}

// markUnsynced records that the units from offset on are not durable.
func (q *ConsumeQueue) markUnsynced(offset int64) {
	q.synced = min(q.synced, offset)
	q.markDirty()
}

// reset empties the queue and removes its files. The next sync makes that durable.
func (q *ConsumeQueue) reset() error {
	for _, f := range *q.files.Load() {
		if err := q.removeFile(f); err != nil {
			return err
		}
	}
	q.files.Store(noFiles)
	q.tail = q.tail[:0]
	q.oldest.Store(0)
	q.cleared = 0
	q.setRange(0, 0)
	return nil
}

func (q *ConsumeQueue) removeFile(f *file) error {
	f.discard()
	q.removed = true
	q.markDirty()
	return q.table.fs.Remove(f.name)
}

// setRange sets Min and Max during recovery.
func (q *ConsumeQueue) setRange(first, end int64) {
	q.min.Store(first)
	q.setEnd(end)
	q.cutBookmarks(end)
	if q.last.next > end {
		q.last = lastUnit{}
	}
	q.next = end
	q.reserved.Store(0)
	q.synced = min(q.synced, end)
	q.counted = 0
	q.named = 0
}

// truncate ends the queue at end and zeroes the stale units after it. The sync before the next checkpoint makes that
// durable; after an earlier power cut, recovery truncates again.
func (q *ConsumeQueue) truncate(end int64) error {
	if end == 0 {
		return q.reset()
	}
	if err := q.writeTail(); err != nil {
		return err
	}
	files := *q.files.Load()
	var kept []*file
	for i, f := range files {
		if i > 0 && f.start >= end*UnitSize {
			if err := q.removeFile(f); err != nil {
				return err
			}
			continue
		}
		kept = append(kept, f)
	}
	q.files.Store(&kept)
	blank := q.last.final && q.last.next == end && q.Max() == end
	if f := q.fileOf(end * UnitSize); f != nil && !blank {
		to, err := f.clearUnits(end*UnitSize - f.start)
		if err != nil {
			return err
		}
		q.clearedTo(f.start + to)
	}
	if end <= q.Min() {
		q.oldest.Store(0)
	}
	q.setRange(min(q.Min(), end), end)
	if len(kept) < len(files) {
		return q.closeGaps(newestFiles(kept)[0].start/UnitSize, end)
	}
	return nil
}

// closeGaps gives a size to the damaged units in [from, to) that have none. Their files have become the newest, so the
// next start would take them for the end of the queue.
func (q *ConsumeQueue) closeGaps(from, to int64) error {
	for offset := from; offset < to; offset++ {
		u, err := q.unitAt(offset)
		if err != nil {
			return err
		}
		if isWritten(u) {
			continue
		}
		u.Size = gapSize
		if err := q.overwrite(offset, u); err != nil {
			return err
		}
	}
	return nil
}

// clearedTo extends the next sync to a byte position.
func (q *ConsumeQueue) clearedTo(end int64) {
	if end > q.cleared {
		q.cleared = end
		q.markDirty()
	}
}

// clearUnits zeroes the file from a position up to the first empty step, whose position it returns.
func (f *file) clearUnits(from int64) (end int64, err error) {
	if err := f.hold(); err != nil {
		return 0, err
	}
	defer f.drop()
	at := from
	for at < f.size {
		to := min(at+clearStep, f.size)
		if !f.clearWritten(int(at), int(to)) {
			break
		}
		at = to
	}
	return at, nil
}

// clearWritten is like clearDirty but skips holes, because reading one takes space on tmpfs.
func (f *file) clearWritten(at, end int) (dirty bool) {
	for at < end {
		from, to := f.region.Written(at)
		if from >= end {
			break
		}
		to = min(to, end)
		if clearDirty(f.b[from:to]) {
			dirty = true
		}
		at = to
	}
	return dirty
}
