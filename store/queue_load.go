package store

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/internal/disk/queuedir"
	"github.com/wheelmq/wheelmq/store/region"
)

const (
	// manyQueues is the number of queues from which a start avoids all work per queue that it can.
	manyQueues = 1000
	// loaders read many queues side by side, because each waits for the disk several times.
	loaders = 8
)

// load opens the queues on disk. known is their file size; 0 takes it from the files.
func (t *queueTable) load(clean bool, known int64, progress *progress) error {
	if err := t.list(progress); err != nil {
		return err
	}
	all := t.all()
	if len(all) == 0 {
		return nil
	}
	if known <= 0 || known%UnitSize != 0 {
		var err error
		if known, err = t.commonFileSize(all); err != nil {
			return err
		}
	}
	// New queues get the store's existing file size.
	t.fileSize = int(known)
	if len(all) >= manyQueues {
		return loadTogether(all, clean, known, progress)
	}
	loader := queueLoader{clean: clean, fileSize: known}
	for _, q := range all {
		if err := loader.load(q); err != nil {
			return err
		}
	}
	return nil
}

// commonFileSize returns the size that most queue files have, so that a file that was cut short decides nothing. The
// configured size wins a tie, and then the larger one.
func (t *queueTable) commonFileSize(all []*ConsumeQueue) (int64, error) {
	files := make(map[int64]int)
	for _, q := range all {
		entries, err := t.fs.List(q.dir)
		if err != nil {
			return 0, err
		}
		for _, e := range entries {
			if _, ok := queueFileStart(e); ok && e.Size > 0 && e.Size%UnitSize == 0 {
				files[e.Size]++
			}
		}
	}
	common := int64(t.fileSize)
	for _, size := range slices.Backward(slices.Sorted(maps.Keys(files))) {
		if files[size] > files[common] {
			common = size
		}
	}
	return common, nil
}

// queueFileStart returns the byte position that names a queue file, or false for any other entry.
func queueFileStart(e region.Entry) (int64, bool) {
	start, err := strconv.ParseInt(e.Name, 10, 64)
	return start, err == nil && !e.Dir
}

// list adds a queue for each directory.
func (t *queueTable) list(progress *progress) error {
	topics, err := t.fs.List(ConsumeQueueDir)
	if err != nil {
		return err
	}
	progress.begin(stepLoad, int64(len(topics)))
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, topic := range topics {
		progress.update(int64(i))
		ids, err := t.fs.List(ConsumeQueueDir + "/" + topic.Name)
		if err != nil {
			return err
		}
		if t.dirs.letterCase != caseMatters {
			// Even an empty directory decides how the disk spells the topic.
			t.dirs.use(topic.Name, topic.Name)
		}
		for _, id := range ids {
			if name, queueID, ok := queuedir.Parse(topic.Name, id.Name); ok && id.Dir {
				t.add(name, queueID, topic.Name, id.Name)
			}
		}
	}
	return nil
}

func loadTogether(all []*ConsumeQueue, clean bool, fileSize int64, progress *progress) error {
	progress.begin(stepLoad, int64(len(all)))
	var taken atomic.Int64
	var group sync.WaitGroup
	var errs [loaders]error
	work := func(id int) {
		defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
		defer CatchFault(&errs[id])
		loader := queueLoader{clean: clean, fileSize: fileSize}
		for errs[id] == nil {
			i := taken.Add(1) - 1
			if i >= int64(len(all)) {
				return
			}
			if id == 0 {
				progress.update(i)
			}
			errs[id] = loader.load(all[i])
		}
	}
	for id := 1; id < loaders; id++ {
		group.Go(func() { work(id) })
	}
	work(0)
	group.Wait()
	return cmp.Or(errs[:]...)
}

// queueLoader loads one queue after another.
type queueLoader struct {
	clean    bool
	fileSize int64
	buffer   []byte
}

// load finds the queue's files and offsets. It removes files after a gap; recovery dispatches their records again.
func (l *queueLoader) load(q *ConsumeQueue) error {
	q.fileSize = l.fileSize
	files, err := q.loadFiles()
	if err != nil || len(files) == 0 {
		return err
	}
	q.files.Store(&files)
	err = errors.ErrUnsupported
	if len(files) == 1 {
		err = l.readEnds(q, files[0])
	}
	if errors.Is(err, errors.ErrUnsupported) {
		err = q.findEnds(files)
	}
	if err != nil {
		return err
	}
	q.next = q.Max()
	if l.clean {
		q.markSynced(q.Max())
	} else {
		q.markDirty()
	}
	return nil
}

// readEnds is findEnds for a queue of one file. It notes all that recovery asks of a quiet queue, which thus is never
// mapped.
func (l *queueLoader) readEnds(q *ConsumeQueue, f *file) error {
	l.buffer = slices.Grow(l.buffer[:0], int(f.size))[:f.size]
	n, err := region.ReadData(f.fs, f.name, l.buffer)
	if err != nil {
		return err
	}
	data := l.buffer[:(n+UnitSize-1)/UnitSize*UnitSize]
	clear(data[n:])
	fillers, units := leadingUnits(data, isFiller), leadingUnits(data, isWritten)
	first := f.start / UnitSize
	q.min.Store(first + fillers)
	q.max.Store(first + units)
	if units == fillers {
		return nil
	}
	rest := data[units*UnitSize:]
	q.last = lastUnitOf(q.Max(), data[:units*UnitSize])
	q.last.final = bytes.Count(rest, zeros[:1]) == len(rest)
	oldest := DecodeUnit(data[fillers*UnitSize:])
	q.noteOldest(oldest, q.last.recordEnd)
	q.remember(nil, bookmarkOf(q.Min(), oldest)) // where a group stands that has consumed nothing
	return nil
}

func (q *ConsumeQueue) loadFiles() (files []*file, err error) {
	fs := q.table.fs
	entries, err := fs.List(q.dir)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(entries, func(a, b region.Entry) int { return strings.Compare(a.Name, b.Name) })
	removed := false
	for _, e := range entries {
		start, ok := queueFileStart(e)
		if !ok {
			continue
		}
		name := q.dir + "/" + e.Name
		if e.Size != q.fileSize || start%q.fileSize != 0 || (len(files) > 0 && start != files[len(files)-1].start+q.fileSize) {
			if err := fs.Remove(name); err != nil {
				return nil, err
			}
			removed = true
			continue
		}
		files = append(files, q.newFile(name, start))
	}
	if removed {
		return files, fs.SyncDir(q.dir)
	}
	return files, nil
}

// newestFiles returns the last three files of a queue. A power cut may lose a page there and keep a later one.
func newestFiles(files []*file) []*file { return files[max(0, len(files)-3):] }

// findEnds ends the queue at the first gap in its newest files.
func (q *ConsumeQueue) findEnds(files []*file) error {
	files[0].endShort() // countUnits reads in sequence
	lo := files[0].start / UnitSize
	filled, err := files[0].countUnits(isFiller)
	if err != nil {
		return err
	}
	lo += filled
	newest := newestFiles(files)
	hi := newest[0].start / UnitSize
	for _, f := range newest {
		n, err := f.countUnits(isWritten)
		if err != nil {
			return err
		}
		hi += n
		if n*UnitSize < q.fileSize {
			break
		}
	}
	q.min.Store(min(lo, hi))
	q.max.Store(hi)
	return nil
}

func isFiller(u Unit) bool { return u.CommitLogOffset == 0 && u.Size == FillerSize }

func isWritten(u Unit) bool { return u.Size > 0 }

// countUnits counts the leading units that satisfy wanted.
func (f *file) countUnits(wanted func(Unit) bool) (int64, error) {
	if err := f.hold(); err != nil {
		return 0, err
	}
	defer f.drop()
	return leadingUnits(f.b, wanted), nil
}

func leadingUnits(b []byte, wanted func(Unit) bool) (n int64) {
	for ; len(b) >= UnitSize && wanted(DecodeUnit(b)); b = b[UnitSize:] {
		n++
	}
	return n
}
