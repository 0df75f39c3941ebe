package storeimport

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"path"
	"sort"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/internal/disk/filename"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// queue names a consume queue.
type queue struct {
	topic string
	id    int32
}

// isValid reports whether a queue can have a directory.
func (q queue) isValid() bool {
	return filename.IsLocal(q.topic) && q.topic != "." && !strings.Contains(q.topic, "/") && q.id >= 0
}

func (q queue) dir() string {
	return path.Join(store.ConsumeQueueDir, q.topic, strconv.Itoa(int(q.id)))
}

func (q queue) missing(offset int64) error {
	return fmt.Errorf("queue %d of topic %s has no unit %d", q.id, q.topic, offset)
}

// queueAt returns the queue of a directory.
func queueAt(dir string) (q queue, ok bool) {
	id, err := strconv.ParseInt(path.Base(dir), 10, 32)
	q = queue{path.Base(path.Dir(dir)), int32(id)}
	return q, err == nil && q.dir() == dir
}

// readBound takes an entry of the family "offset". Its key is length i4, 1, topic, 1, "max" or "min", 1, queue i4. Its
// value is the log offset and the queue offset of that unit.
func (c *queueCopies) readBound(key, value []byte) error {
	be := binary.BigEndian
	topic, rest, ok := cutName(key, 4, 1)
	switch {
	case ok && len(value) == 8: // the one entry that says how far the log is dispatched
		c.dispatched = int64(be.Uint64(value))
		return nil
	case !ok || len(rest) != 9 || len(value) != 16:
		return unknownEntry("the bound of a queue", key)
	case string(rest[1:4]) != "max":
		return nil
	}
	r := reach{last: int64(be.Uint64(value)), end: int64(be.Uint64(value[8:])) + 1}
	q := queue{string(topic), int32(be.Uint32(rest[5:]))}
	switch {
	case lightname.Is(topic):
		c.light[q] = r
	case !q.isValid() || r.end < 0:
		return unknownEntry("the bound of a queue", key)
	default:
		c.ordinary[q] = r
	}
	return nil
}

// surveyQueueFiles describes the queues that have files.
func surveyQueueFiles(tree region.OS) (*queueCopies, error) {
	topics, err := tree.List(store.ConsumeQueueDir)
	c := newQueueCopies()
	for _, topic := range topics {
		if !topic.Dir || err != nil {
			continue
		}
		dir := path.Join(store.ConsumeQueueDir, topic.Name)
		var ids []region.Entry
		ids, err = tree.List(dir)
		for _, id := range ids {
			if q, ok := queueAt(path.Join(dir, id.Name)); ok && err == nil {
				err = c.readFiles(tree, q)
			}
		}
	}
	return c, err
}

func (c *queueCopies) readFiles(tree region.OS, q queue) error {
	files, err := numberedFiles(tree, q.dir())
	if err != nil || len(files) == 0 {
		return err
	}
	r := reach{last: -1}
	var logEnd int64
	for i, f := range files {
		if i > 0 && i < len(files)-2 { // the last file may be unused
			continue
		}
		err := withBytes(tree, f.name, func(units []byte) error {
			fillers, written := countUnits(units)
			if i == 0 {
				r.first = f.start/store.UnitSize + fillers
			}
			if written > 0 {
				r.end = f.start/store.UnitSize + written
			}
			if written > fillers {
				u := store.DecodeUnit(units[(written-1)*store.UnitSize:])
				r.last, logEnd = u.CommitLogOffset, u.CommitLogOffset+int64(u.Size)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	if lightname.Is(q.topic) {
		c.light[q] = r
		return nil
	}
	c.ordinary[q] = r
	c.dispatched, c.fileSize = max(c.dispatched, logEnd), max(c.fileSize, files[0].size)
	return nil
}

// countUnits counts the fillers at the start of a queue's file, and all units with them.
func countUnits(units []byte) (fillers, written int64) {
	size := func(i int) int32 { return store.DecodeUnit(units[i*store.UnitSize:]).Size }
	n := sort.Search(len(units)/store.UnitSize, func(i int) bool { return size(i) <= 0 })
	return int64(sort.Search(n, func(i int) bool { return size(i) != store.FillerSize })), int64(n)
}

// convertQueues writes RocksDB's ordinary queues as files. A rebuild from the log would bring deleted topics back.
func (j *job) convertQueues() error {
	if len(j.ends) > 0 || j.light != nil {
		j.converted("RocksDB queues", j.queuesDir)
		w := queueWriter{job: j, unwritten: maps.Clone(j.ends)}
		if err := inTurn(w.writeUsed, w.writeEmpty); err != nil {
			return err
		}
	}
	maps.Copy(j.ends, j.filed)
	return j.dispatchRest()
}

// queueWriter writes one queue after another.
type queueWriter struct {
	*job
	queue     queue
	next      int64  // the queue offset after the buffered units
	units     []byte // of the current file
	unwritten map[queue]int64
}

func (j *job) unitsPerFile() int64 { return j.queueFileSize / store.UnitSize }

func (w *queueWriter) writeUsed() error {
	if err := w.each(w.queuesDir, unitFamily, w.add); err != nil {
		return err
	}
	return w.endQueue()
}

// parseUnitEntry reads the key of a unit: length i4, 1, topic, 1, queue i4, 1, offset i8. The value is the unit of a file
// and the store timestamp.
func parseUnitEntry(key, value []byte) (q queue, offset int64, _ error) {
	be := binary.BigEndian
	topic, rest, ok := cutName(key, 4, 1)
	if !ok || len(rest) != 14 || len(value) != store.UnitSize+8 {
		return q, 0, unknownEntry("the unit of a queue", key)
	}
	return queue{string(topic), int32(be.Uint32(rest[1:]))}, int64(be.Uint64(rest[6:])), nil
}

// add takes a unit.
func (w *queueWriter) add(key, value []byte) error {
	q, offset, err := parseUnitEntry(key, value)
	if err != nil {
		return err
	}
	// RocksDB keeps the units of expired records for a while, and those past a cut until they are replaced.
	if offset < 0 || offset >= w.ends[q] || int64(binary.BigEndian.Uint64(value)) < w.logMin {
		return nil
	}
	if q != w.queue {
		if err := w.endQueue(); err != nil {
			return err
		}
		w.begin(q, offset)
	}
	if offset != w.next {
		return w.queue.missing(w.next)
	}
	if int64(len(w.units)) == w.queueFileSize {
		if err := w.writeFile(); err != nil {
			return err
		}
	}
	w.units = append(w.units, value[:store.UnitSize]...)
	if w.dledger != nil {
		w.dledger.adjust(w.units[len(w.units)-store.UnitSize:])
	}
	w.next++
	return nil
}

// begin fills the first file of a queue up to its first offset.
func (w *queueWriter) begin(q queue, first int64) {
	var filler [store.UnitSize]byte
	binary.BigEndian.PutUint32(filler[8:], store.FillerSize)
	w.queue, w.next = q, first
	w.units = append(w.units[:0], bytes.Repeat(filler[:], int(first%w.unitsPerFile()))...)
}

func (w *queueWriter) endQueue() error {
	if w.queue.topic == "" {
		return nil
	}
	if w.next != w.ends[w.queue] {
		return w.queue.missing(w.next)
	}
	delete(w.unwritten, w.queue)
	return w.writeFile()
}

// writeEmpty writes the queues whose records have all expired, so that their offsets go on.
func (w *queueWriter) writeEmpty() error {
	for q, end := range w.unwritten {
		w.begin(q, end)
		if err := w.writeFile(); err != nil {
			return err
		}
	}
	return nil
}

func (w *queueWriter) writeFile() error {
	start := w.next*store.UnitSize - int64(len(w.units))
	name := path.Join(w.queue.dir(), numberedName(start))
	return w.create(name, 0o644, func(out *os.File) error {
		if _, err := out.Write(w.units); err != nil {
			return err
		}
		w.units = w.units[:0]
		return out.Truncate(w.queueFileSize)
	})
}
