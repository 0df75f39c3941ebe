package storeimport

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"sort"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/internal/lightname"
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
	return filepath.IsLocal(q.topic) && q.topic != "." && !strings.Contains(q.topic, "/") && q.id >= 0
}

func (q queue) dir() string {
	return path.Join(store.ConsumeQueueDir, q.topic, strconv.Itoa(int(q.id)))
}

func (q queue) missing(offset int64) error {
	return fmt.Errorf("queue %d of topic %s has no unit %d", q.id, q.topic, offset)
}

// findQueues reads the ends of RocksDB's queues. A store that has changed its storeType or writes both kinds also has
// files; they count if they reach as far.
func (j *job) findQueues() error {
	indexed, err := j.hasKeys(messagesDir, indexFamily)
	if err != nil {
		return err
	}
	j.rebuildsIndex = indexed || j.dledger != nil
	dir := store.ConsumeQueueDir
	if j.hasRocksDB(separateQueuesDir) {
		dir = separateQueuesDir
	}
	if !j.hasRocksDB(dir) {
		return nil
	}
	j.ends, j.light = make(map[queue]int64), make(map[string]store.LightBounds)
	if err := j.each(dir, boundsFamily, j.readBound); err != nil {
		return err
	}
	filed, filedLight, err := surveyQueueFiles(j.from)
	if filed == 0 || filed < j.dispatched {
		j.queuesDir = dir
	} else if filedLight || len(j.light) == 0 {
		j.light = nil
	}
	return err
}

// readBound takes an entry of the family "offset". Its key is length i4, 1, topic, 1, "max" or "min", 1, queue i4. Its
// value is the log offset and the queue offset of that unit.
func (j *job) readBound(key, value []byte) error {
	be := binary.BigEndian
	topic, rest, ok := cutName(key, 4, 1)
	switch {
	case ok && len(value) == 8: // the one entry that says how far the log is dispatched
		j.dispatched = int64(be.Uint64(value))
		return nil
	case !ok || len(rest) != 9 || len(value) != 16:
		return unknownEntry("the bound of a queue", key)
	case string(rest[1:4]) != "max":
		return nil
	}
	end := int64(be.Uint64(value[8:])) + 1
	if lightname.Is(topic) {
		j.light[string(topic)] = store.LightBounds{Max: end}
		return nil
	}
	q := queue{string(topic), int32(be.Uint32(rest[5:]))}
	if !q.isValid() || end < 0 {
		return unknownEntry("the bound of a queue", key)
	}
	j.ends[q] = end
	return nil
}

// surveyQueueFiles returns the log offset up to which the queues in files reach, and whether there are light ones.
func surveyQueueFiles(tree region.OS) (end int64, light bool, _ error) {
	dirs, err := filepath.Glob(filepath.Join(globEscaper.Replace(tree.Root), store.ConsumeQueueDir, "*", "*"))
	if err != nil {
		return 0, false, err
	}
	for _, dir := range dirs {
		topic := filepath.Base(filepath.Dir(dir))
		if lightname.Is(topic) {
			light = true
			continue
		}
		files, err := numberedFiles(tree, path.Join(store.ConsumeQueueDir, topic, filepath.Base(dir)))
		if err != nil {
			return 0, false, err
		}
		// The last file may be unused.
		for _, f := range files[max(0, len(files)-2):] {
			if err := withBytes(tree, f.name, func(units []byte) error {
				end = max(end, endOfUnits(units))
				return nil
			}); err != nil {
				return 0, false, err
			}
		}
	}
	return end, light, nil
}

var globEscaper = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)

// endOfUnits returns the log offset after the last record that a queue's file names, or 0.
func endOfUnits(units []byte) int64 {
	unit := func(i int) store.Unit { return store.DecodeUnit(units[i*store.UnitSize:]) }
	n := sort.Search(len(units)/store.UnitSize, func(i int) bool { return unit(i).Size <= 0 })
	if n == 0 || unit(n-1).Size == store.FillerSize {
		return 0
	}
	return unit(n-1).CommitLogOffset + int64(unit(n-1).Size)
}

// convertQueues writes RocksDB's ordinary queues as files. A rebuild from the log would bring deleted topics back.
func (j *job) convertQueues() error {
	if j.queuesDir != "" {
		j.converted("RocksDB queues", j.queuesDir)
		w := queueWriter{job: j, unwritten: maps.Clone(j.ends)}
		if err := inTurn(w.writeUsed, w.writeEmpty); err != nil {
			return err
		}
	}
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

const unitsPerFile = store.DefaultConsumeQueueFileSize / store.UnitSize

func (w *queueWriter) writeUsed() error {
	if err := w.each(w.queuesDir, unitFamily, w.add); err != nil {
		return err
	}
	return w.endQueue()
}

// add takes a unit. Its key is length i4, 1, topic, 1, queue i4, 1, offset i8. Its value is the unit of a file and the
// store timestamp.
func (w *queueWriter) add(key, value []byte) error {
	be := binary.BigEndian
	topic, rest, ok := cutName(key, 4, 1)
	if !ok || len(rest) != 14 || len(value) != store.UnitSize+8 {
		return unknownEntry("the unit of a queue", key)
	}
	id, offset := int32(be.Uint32(rest[1:])), int64(be.Uint64(rest[6:]))
	// RocksDB keeps the units of expired records for a while, and those past a cut until they are replaced.
	if offset < 0 || offset >= w.ends[queue{string(topic), id}] || int64(be.Uint64(value)) < w.logMin {
		return nil
	}
	if string(topic) != w.queue.topic || id != w.queue.id {
		if err := w.endQueue(); err != nil {
			return err
		}
		w.begin(queue{string(topic), id}, offset)
	}
	if offset != w.next {
		return w.queue.missing(w.next)
	}
	if len(w.units) == store.DefaultConsumeQueueFileSize {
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
	w.units = append(w.units[:0], bytes.Repeat(filler[:], int(first%unitsPerFile))...)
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
		return out.Truncate(store.DefaultConsumeQueueFileSize)
	})
}
