package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
)

const (
	// UnitSize covers the log offset (int64), record size (int32) and tagsCode (int64), big-endian.
	UnitSize = 20
	// FillerSize is the Size of a placeholder unit, as before a queue's first record.
	FillerSize = 0x7FFFFFFF
)

// ConsumeQueue is one queue's index into the commit log. Its single writer is the holder of the append lock or the
// group commit. Reads need no lock.
type ConsumeQueue struct {
	topic    string
	queueID  int32
	dir      string
	table    *queueTable
	fileSize int64 // bytes
	light    lightView

	files atomic.Pointer[[]*file] // ascending, contiguous; start: bytes from the queue's beginning
	min   atomic.Int64            // first readable unit
	max   atomic.Int64            // next unit to be published
	next  int64                   // next unit to be assigned; guarded by the append lock
	dirty atomic.Bool             // the files have changed since their last sync; see markDirty
	// listed says that the table finds the queue by its name; see Listed.
	listed atomic.Bool
	// tailStart is the offset of the first unit that is in tail and not in the files, or noTail. It changes under mu.
	tailStart atomic.Int64
	// oldest is a log offset below which no readable unit points.
	oldest atomic.Int64
	// bookmarks is nil until the queue has one.
	bookmarks atomic.Pointer[bookmarks]
	// quiet is a range of the log in which the queue has no record. Only carrying uses it.
	quiet span
	// leaving refuses puts while the topic is being deleted. The append lock guards it.
	leaving bool
	// inherited is Max at Open, and voidBelow the log offset of the topic's last deletion by then. Only Open sets them.
	inherited, voidBelow int64

	mu     sync.Mutex // guards the fields up to reserved, and changes to files
	gone   bool       // the topic is deleted, or the store closed
	direct bool       // puts write to the mapped files
	long   bool       // the tail waits to be written
	tail   []byte     // encoded units
	last   lastUnit
	// left holds a deleted queue's mapped files. erased means that they are removed from disk.
	left   []*file
	erased bool
	// earlier is a deleted queue of the same name whose files may still exist, or nil.
	earlier *ConsumeQueue
	// reserved is the end of the reserved disk space in bytes; 0 before the first write.
	reserved atomic.Int64

	// Store.flushMu guards the fields below.
	synced    int64 // units below are durable
	counted   int64 // units below are covered by the last checkpoint
	named     int64 // files that start below this byte have durable names
	cleared   int64 // end of the bytes that recovery zeroed and no sync has covered, or 0
	uncounted bool  // the queue is in its table's list of that name
	removed   bool  // recovery removed files since the last sync
}

// noFiles is shared by all queues without a file.
var noFiles = &[]*file{}

func newConsumeQueue(t *queueTable, dir, topic string, queueID int32) *ConsumeQueue {
	q := &ConsumeQueue{topic: topic, queueID: queueID, dir: dir, table: t, fileSize: int64(t.fileSize)}
	q.files.Store(noFiles)
	q.tailStart.Store(noTail)
	return q
}

// Topic returns the queue's topic.
func (q *ConsumeQueue) Topic() string { return q.topic }

// QueueID returns the queue's ID.
func (q *ConsumeQueue) QueueID() int32 { return q.queueID }

// Min returns the first readable queue offset.
func (q *ConsumeQueue) Min() int64 { return q.min.Load() }

// Max returns the queue offset after the last readable record.
func (q *ConsumeQueue) Max() int64 { return q.max.Load() }

// Unit returns the unit at offset, or false if it is outside [Min, Max) or unreadable.
func (q *ConsumeQueue) Unit(offset int64) (Unit, bool) {
	u, err := q.ReadUnit(offset)
	return u, err == nil
}

var errNoUnit = errors.New("store: the offset is outside of its queue")

// ReadUnit is Unit for a caller that must tell a message that is gone from an unreadable page.
func (q *ConsumeQueue) ReadUnit(offset int64) (Unit, error) {
	var one [1]Unit
	n, err := q.Units(offset, one[:])
	if n == 0 && err == nil {
		err = errNoUnit
	}
	return one[0], err
}

// Units fills dst from offset on, up to Max, and returns the count. It reads nothing outside [Min, Max). A missing
// file is an error.
func (q *ConsumeQueue) Units(offset int64, dst []Unit) (int, error) {
	if offset < q.Min() {
		return 0, nil
	}
	n, end := 0, q.Max()
	if q.isLight() {
		return q.light.units(offset, dst[:max(0, min(int64(len(dst)), end-offset))])
	}
	for offset < end && n < len(dst) {
		filed := min(end, q.tailStart.Load())
		if offset >= filed {
			read := q.readTail(offset, dst[n:min(int64(len(dst)), int64(n)+end-offset)])
			if read > 0 {
				return n + read, nil
			}
			filed = offset + 1 // the tail was just written, or the queue is deleted
		}
		f := q.fileOf(offset * UnitSize)
		if f == nil {
			return n, fmt.Errorf("store: the queue file for unit %d of %s is missing", offset, q.dir)
		}
		count := min(filed-offset, int64(len(dst)-n), (f.start+f.size)/UnitSize-offset)
		if err := f.readUnits(offset, dst[n:][:count]); err != nil {
			return n, err
		}
		offset += count
		n += int(count)
	}
	return n, nil
}

// readUnits fills dst with a queue file's units from a queue offset on.
func (f *file) readUnits(offset int64, dst []Unit) (err error) {
	if err := f.hold(); err != nil {
		return err
	}
	defer f.drop()
	defer CatchFault(&err)
	b := f.b[offset*UnitSize-f.start:]
	for i := range dst {
		u := DecodeUnit(b[i*UnitSize:][:UnitSize])
		if u.Size <= 0 {
			u = Unit{Size: FillerSize} // damaged; it must not point to log offset 0
		}
		dst[i] = u
	}
	return nil
}

// DecodeUnit reads one unit from UnitSize bytes.
func DecodeUnit(b []byte) Unit {
	return Unit{
		CommitLogOffset: int64(binary.BigEndian.Uint64(b)),
		Size:            int32(binary.BigEndian.Uint32(b[8:])),
		TagsCode:        int64(binary.BigEndian.Uint64(b[12:])),
	}
}

// shortQueue is the length in bytes up to which a queue is read page by page. It is the usual read-ahead of a disk.
const shortQueue = 128 << 10

// fileOf returns the file that holds a byte position, or nil. Reads and writes all ask here, so fileOf notices a long queue.
func (q *ConsumeQueue) fileOf(at int64) *file {
	f := fileAt(*q.files.Load(), at)
	if at >= shortQueue && f != nil && f.short.Load() {
		f.endShort()
	}
	return f
}

// put publishes the unit at offset and fills any gap before it. It ignores offsets below max, so dispatching is
// idempotent.
func (q *ConsumeQueue) put(offset int64, u Unit) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.publish(offset, u)
}

// publish is put with mu held.
func (q *ConsumeQueue) publish(offset int64, u Unit) error {
	if q.gone || offset < q.max.Load() {
		return nil
	}
	q.chooseWay()
	if len(*q.files.Load()) == 0 && len(q.tail) == 0 && offset > 0 {
		q.min.Store(offset)
		q.setEnd(offset)
	}
	for at := q.max.Load(); at < offset; at++ {
		if err := q.write(at, Unit{Size: FillerSize}); err != nil {
			return err
		}
		q.max.Store(at + 1)
	}
	if err := q.write(offset, u); err != nil {
		return err
	}
	q.advance(offset + 1)
	return nil
}

// advance makes the written units below end readable. Caller holds mu.
func (q *ConsumeQueue) advance(end int64) {
	q.max.Store(end)
	if q.direct {
		q.markDirty() // last, or a sync between the two would miss the unit and clear the flag
	}
}

// setEnd moves the end of a queue whose tail is empty.
func (q *ConsumeQueue) setEnd(end int64) {
	if q.hasTail() {
		q.tailStart.Store(end)
	}
	q.max.Store(end)
}

// markDirty has the next checkpoint sync the queue.
func (q *ConsumeQueue) markDirty() {
	if !q.dirty.Load() && !q.dirty.Swap(true) {
		q.table.dirty.add(q)
	}
}

// write encodes the queue's next unit. Caller holds mu.
func (q *ConsumeQueue) write(offset int64, u Unit) error {
	if !q.direct {
		q.appendTail(u)
		return nil
	}
	at := offset * UnitSize
	if err := q.reserve(at, at+UnitSize); err != nil {
		return err
	}
	f := q.fileOf(at)
	encodeUnit(f.b[at-f.start:], u)
	return nil
}

func encodeUnit(b []byte, u Unit) {
	binary.BigEndian.PutUint64(b, uint64(u.CommitLogOffset))
	binary.BigEndian.PutUint32(b[8:], uint32(u.Size))
	binary.BigEndian.PutUint64(b[12:], uint64(u.TagsCode))
}

func (q *ConsumeQueue) isGone() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.gone
}

// close empties the queue permanently. Held files stay mapped until they are dropped.
func (q *ConsumeQueue) close() {
	q.detach()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.discardLeft()
}
