package store

import (
	"errors"
	"fmt"
	"math"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store/region"
)

// indexRecovery is the input of index recovery.
type indexRecovery struct {
	mark *indexMark // nil in a RocketMQ store
	// clean means that the last shutdown was clean.
	clean bool
	// fullUntil is the checkpoint's index timestamp, ms.
	fullUntil int64
	logEnd    int64 // recovered end of the log, bytes
}

// recover keeps the trusted files and deletes the rest for the builder to recreate. It trusts everything below the
// mark. Without a mark it trusts all files after a clean shutdown, and otherwise the full files below the checkpoint.
// It is idempotent.
func (ix *index) recover(r indexRecovery) error {
	entries, err := ix.fs.List(IndexDir)
	if err != nil {
		return err
	}
	dropped := 0
	for _, e := range entries {
		if e.Dir || !isIndexName(e.Name) {
			continue
		}
		keep := false
		if dropped == 0 {
			if keep, err = ix.load(e, r); err != nil {
				return err
			}
		}
		if !keep {
			dropped++
			if err := ix.fs.Remove(IndexDir + "/" + e.Name); err != nil {
				return err
			}
		}
	}
	removed, err := ix.chooseResumePoint(r)
	if err != nil {
		return err
	}
	if dropped += removed; dropped > 0 {
		ix.log.WithFields(logrus.Fields{"files": dropped, "from": ix.built.Load(), "end": r.logEnd}).
			Info("rebuilding incomplete index files from the CommitLog")
		if err := ix.fs.SyncDir(IndexDir); err != nil {
			return err
		}
	}
	if last := ix.last(); last != nil {
		// RocketMQ takes the sizes from its configuration, so all files must have the same.
		ix.geometry = last.indexGeometry
	}
	ix.asked.Store(ix.built.Load())
	return nil
}

func isIndexName(name string) bool {
	if len(name) != indexNameDigits {
		return false
	}
	for _, c := range name {
		if c < '0' || c > '9' {
			return false
		}
	}
	return true
}

// load maps one file and adds it to files if it can be kept.
func (ix *index) load(e region.Entry, r indexRecovery) (keep bool, err error) {
	if r.mark == nil || e.Name > r.mark.File {
		ix.adoptGeometry(e.Size)
	}
	if (r.mark != nil && e.Name > r.mark.File) || e.Size < indexHeaderSize {
		return false, nil
	}
	region, err := ix.fs.Open(IndexDir+"/"+e.Name, int(e.Size))
	if err != nil {
		return false, err
	}
	f := &indexFile{name: e.Name, region: region, b: region.Bytes()}
	switch {
	case r.mark != nil && e.Name == r.mark.File:
		keep, err = ix.restore(f, r)
	case r.mark == nil && !r.clean:
		keep = ix.detectGeometry(f) && f.full() && f.head.endTimestamp <= r.fullUntil
	default:
		keep = ix.detectGeometry(f)
	}
	if last := ix.last(); last != nil && f.head.next > 1 {
		keep = keep && last.head.endOffset <= f.head.beginOffset
	}
	if !keep || err != nil {
		return false, errors.Join(err, region.Close())
	}
	ix.files = append(ix.files, f)
	return true, nil
}

// adoptGeometry takes the geometry of a RocketMQ file, even a dropped one, so that RocketMQ can map the rebuilt
// files.
func (ix *index) adoptGeometry(size int64) {
	fourToOne := uint32(max(0, size-indexHeaderSize) / (indexSlotSize + 4*indexUnitSize))
	if g := (indexGeometry{fourToOne, 4 * fourToOne}); ix.geometry.size() != size && g.valid() && g.size() == size {
		ix.geometry = g
	}
}

// detectGeometry finds a file's geometry, which the format does not store. It tries the previous file's, or else the
// configured one and RocketMQ's four units per slot.
func (ix *index) detectGeometry(f *indexFile) bool {
	f.readHeader()
	size := int64(len(f.b))
	fourToOne := uint32((size - indexHeaderSize) / (indexSlotSize + 4*indexUnitSize))
	candidates := []indexGeometry{ix.geometry, {fourToOne, 4 * fourToOne}}
	if last := ix.last(); last != nil {
		candidates = []indexGeometry{last.indexGeometry}
	}
	for _, g := range candidates {
		f.indexGeometry = g
		if g.valid() && g.size() == size && f.consistent() && f.head.next > 1 {
			return true
		}
	}
	return false
}

// restore returns the marked file to its state at the mark.
func (ix *index) restore(f *indexFile, r indexRecovery) (bool, error) {
	f.indexGeometry = indexGeometry{r.mark.Slots, r.mark.Units}
	if !f.valid() || f.size() != int64(len(f.b)) || r.mark.Next < 1 || r.mark.Next > f.units {
		return false, nil
	}
	f.readHeader()
	if r.clean && f.head.next == r.mark.Next && f.consistent() {
		return true, nil
	}
	return ix.cut(f, r.mark.Next, math.MaxInt64)
}

// cut drops the units from next on. It returns false if the earlier ones are damaged.
func (ix *index) cut(f *indexFile, next uint32, end int64) (bool, error) {
	if err := f.reserve(next - 1); errors.Is(err, region.ErrNoSpace) {
		// The file cannot be written; a rebuilt one may need less space.
		return false, nil
	} else if err != nil {
		return false, fmt.Errorf("store: the index cannot be repaired: %w", err)
	}
	if !f.cut(next, end) {
		return false, nil
	}
	ix.restoreTimes(f)
	f.writeHeader()
	return f.consistent(), nil
}

// restoreTimes sets the header's timestamps from the first and last record.
func (ix *index) restoreTimes(f *indexFile) {
	h := &f.head
	if h.next == 1 {
		h.endTimestamp = h.beginTimestamp
		return
	}
	if v, ok := ix.recordAt(h.beginOffset); ok {
		h.beginTimestamp = v.StoreTimestamp
	}
	// An estimate, in case the record is deleted.
	h.endTimestamp = f.stamp(h.next-1, f.unit(h.next-1))
	if v, ok := ix.recordAt(h.endOffset); ok {
		h.endTimestamp = v.StoreTimestamp
	}
}

// chooseResumePoint sets where the builder resumes and drops the entries after that point or after a gap. It returns
// the number of deleted files.
func (ix *index) chooseResumePoint(r indexRecovery) (dropped int, err error) {
	whole := len(ix.files)
	if r.mark == nil || r.mark.Files != whole {
		whole = ix.contiguousFiles()
	}
	for dropped = 0; len(ix.files) > whole; dropped++ {
		if err := ix.dropLast(); err != nil {
			return dropped, err
		}
	}
	last := ix.last()
	switch {
	case r.mark != nil && ((last == nil && r.mark.File == "") || (last != nil && last.name == r.mark.File)):
		ix.built.Store(min(r.mark.Offset, r.logEnd))
	case last == nil:
		ix.built.Store(0)
	case r.mark == nil && r.clean && dropped == 0:
		// The last record is fully indexed, so skip it.
		at := min(last.head.endOffset, r.logEnd)
		if v, ok := ix.recordAt(at); ok {
			at += int64(v.Size)
		}
		ix.built.Store(at)
	default:
		// Some keys of its last record may have been in the deleted file.
		ix.built.Store(min(last.head.endOffset, r.logEnd))
	}
	more, err := ix.dropFrom(ix.built.Load())
	return dropped + more, err
}

// dropFrom drops the entries at or after a log offset.
func (ix *index) dropFrom(offset int64) (dropped int, err error) {
	for last := ix.last(); last != nil && (last.head.next == 1 || last.head.endOffset >= offset); last = ix.last() {
		next := last.firstFrom(offset, last.head.next)
		if next > 1 {
			keep, err := ix.cut(last, next, offset)
			if keep || err != nil {
				return dropped, err
			}
		}
		if err := ix.dropLast(); err != nil {
			return dropped, err
		}
		dropped++
		if last = ix.last(); last != nil {
			offset = min(offset, last.head.endOffset)
		} else {
			offset = 0
		}
		ix.built.Store(offset)
	}
	return dropped, nil
}

// dropLast deletes the last file.
func (ix *index) dropLast() error {
	last := ix.last()
	ix.files = ix.files[:len(ix.files)-1]
	last.close()
	return ix.fs.Remove(IndexDir + "/" + last.name)
}

// contiguousFiles returns the number of files before the first gap, such as one left by a deleted file.
func (ix *index) contiguousFiles() int {
	at := ix.commitLog.min()
	for i, f := range ix.files {
		if f.head.next > 1 && ix.hasKeys(at, f.head.beginOffset) {
			return i
		}
		at = f.head.endOffset
		if v, ok := ix.recordAt(at); ok {
			at += int64(v.Size)
		}
	}
	return len(ix.files)
}

// hasKeys reports whether a record in [from, to) has keys.
func (ix *index) hasKeys(from, to int64) bool {
	cursor := logCursor{commitLog: ix.commitLog, at: from}
	defer cursor.leave()
	for cursor.next(to) {
		ix.hashKeys(&cursor.record)
		if len(ix.hashes) > 0 {
			return true
		}
	}
	return false
}

// recordAt reads the record that begins at a log offset.
func (ix *index) recordAt(offset int64) (v message.Outline, ok bool) {
	cursor := logCursor{commitLog: ix.commitLog, at: offset}
	defer cursor.leave()
	if offset < ix.commitLog.min() || !cursor.next(ix.commitLog.end.Load()) || cursor.record.CommitLogOffset != offset {
		return v, false
	}
	return cursor.record, true
}
