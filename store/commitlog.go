package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store/region"
)

// commitLog is the sequence of log files. Appends need Store.mu; reads below end need no lock.
type commitLog struct {
	fs       region.FS
	budget   *mapBudget
	fileSize int64
	files    atomic.Pointer[[]*file] // ascending, contiguous
	end      atomic.Int64            // next append, bytes
	flushed  atomic.Int64            // durable below, bytes
	syncs    atomic.Int64            // sync calls
	damage   damageTable

	// syncMu serializes syncs, because the system reports a failure to only one of them. It also keeps a running sync
	// from counting bytes that a cut has dropped.
	syncMu     sync.Mutex
	syncFailed error // guarded by syncMu

	// spare is the preallocated next file. On a full disk only the broker's own records may use it.
	spare      atomic.Pointer[file]
	spareMu    sync.Mutex   // serializes file creation
	want       tasks.Signal // requests a spare
	roomyBelow atomic.Int64 // log offset up to which the last measured free space leaves room for several more files

	warm      atomic.Int64 // prefaulted below
	largest   atomic.Int64 // size of the largest append
	prewarm   tasks.Signal // requests a prefault
	warmSyncs int64        // syncs at the last prefault; only prepareLoop uses it
}

// warmWindow is how far ahead pages are prefaulted. Page faults cost more than the rest of an append, so they must
// not happen under the append lock.
const warmWindow = 4 << 20

func logFileName(start int64) string { return fmt.Sprintf("%s/%020d", CommitLogDir, start) }

func newCommitLog(fs region.FS, b *mapBudget, fileSize int) *commitLog {
	l := &commitLog{fs: fs, budget: b, fileSize: int64(fileSize), want: tasks.NewSignal(), prewarm: tasks.NewSignal()}
	l.files.Store(&[]*file{})
	return l
}

// load finds the existing files. A store keeps its original file size; known is the saved size, or 0.
func (l *commitLog) load(known int64) error {
	found, err := readLayout(l.fs)
	if err != nil {
		return err
	}
	if found.empty != "" {
		if err := l.fs.Remove(found.empty); err != nil {
			return err
		}
	}
	if found.size > 0 && known > 0 && found.size != known {
		return fmt.Errorf("store: the files in %s have %d bytes, the store's have %d", CommitLogDir, found.size, known)
	}
	if found.size > 0 {
		l.fileSize = found.size
	}
	files := make([]*file, len(found.starts))
	for i, start := range found.starts {
		files[i] = l.newFile(start)
	}
	l.files.Store(&files)
	return nil
}

func (l *commitLog) newFile(start int64) *file {
	return newFile(l.fs, l.budget, logFileName(start), start, l.fileSize)
}

// fileStart returns the start of the file that holds offset, or offset if there is none.
func (l *commitLog) fileStart(offset int64) int64 {
	if f := l.file(offset); f != nil {
		return f.start
	}
	return offset
}

// limit returns the end of the last file.
func (l *commitLog) limit() int64 {
	files := *l.files.Load()
	if len(files) == 0 {
		return 0
	}
	return files[len(files)-1].start + l.fileSize
}

func (l *commitLog) min() int64 {
	if files := *l.files.Load(); len(files) > 0 {
		return files[0].start
	}
	return 0
}

// file returns the file that holds an offset, or nil.
func (l *commitLog) file(offset int64) *file { return fileAt(*l.files.Load(), offset) }

// fits reports whether the last file has room for size more bytes. Caller holds Store.mu.
func (l *commitLog) fits(size int) bool {
	end := l.end.Load()
	f := l.file(end)
	return f != nil && end-f.start+int64(size)+message.BlankLength <= l.fileSize
}

// reserve returns the buffer and log offset of the next record, rolling to the next file if it does not fit. Caller
// holds Store.mu and advances end.
func (l *commitLog) reserve(size int) ([]byte, int64, error) {
	end := l.end.Load()
	f := l.file(end)
	if f == nil || !f.writing.Load() {
		var err error
		if f, err = l.roll(end); err != nil {
			return nil, 0, err
		}
		l.want.Wake()
	}
	at := end - f.start
	if at+int64(size)+message.BlankLength > l.fileSize {
		next, err := l.roll(f.start + l.fileSize)
		if err != nil {
			return nil, 0, err
		}
		binary.BigEndian.PutUint32(f.b[at:], uint32(l.fileSize-at))
		binary.BigEndian.PutUint32(f.b[at+4:], message.MagicBlank)
		end = next.start
		l.end.Store(end)
		f, at = next, 0
		l.want.Wake()
	}
	l.noteSize(size)
	if l.needsPrefault(end) {
		l.prewarm.Wake()
	}
	return f.b[at : at+int64(size)], end, nil
}

// roll returns the file for start, ready for writing. It uses the spare if a new file is needed.
func (l *commitLog) roll(start int64) (*file, error) {
	// The previous run's spare was loaded like any other file.
	if f := l.file(start); f != nil {
		return f, f.openForWriting(start - f.start)
	}
	l.spareMu.Lock()
	defer l.spareMu.Unlock()
	f, err := l.takeSpare(start)
	if err != nil {
		return nil, err
	}
	files := *l.files.Load()
	grown := append(append(make([]*file, 0, len(files)+1), files...), f)
	l.files.Store(&grown)
	return f, nil
}

// takeSpare returns the spare or creates the file at start. Caller holds spareMu until the file is in files, or it
// could be created twice.
func (l *commitLog) takeSpare(start int64) (*file, error) {
	f := l.spare.Swap(nil)
	if f == nil {
		return l.create(start)
	}
	if f.start != start {
		f.discard()
		return l.create(start)
	}
	return f, nil
}

// requireSpare fails if a sixteenth of the last file is used and no spare can be created. The rest of the file is
// then kept for the broker's own records.
//
// All puts wait meanwhile, and a busy log fills a sixteenth sooner than a disk syncs a new file. So if the disk has room,
// spareLoop has time until half of the file is used.
func (l *commitLog) requireSpare() error {
	if l.spare.Load() != nil {
		return nil
	}
	end := l.end.Load()
	f := l.file(end)
	grace := l.fileSize / 16
	if end < l.roomyBelow.Load() {
		grace = l.fileSize / 2
	}
	if f == nil || end-f.start < grace || l.file(f.start+l.fileSize) != nil {
		return nil
	}
	return l.makeSpare()
}

// makeSpare creates the next file unless it exists.
func (l *commitLog) makeSpare() error {
	l.spareMu.Lock()
	defer l.spareMu.Unlock()
	start := l.end.Load()
	if f := l.file(start); f != nil {
		start = f.start + l.fileSize
	}
	if l.file(start) != nil || l.spare.Load() != nil {
		return nil
	}
	f, err := l.create(start)
	if err != nil {
		return err
	}
	l.spare.Store(f)
	return nil
}

// create creates and fully reserves the file at start, or leaves nothing behind. Its name and size are durable before
// the first record, so a power cut cannot cause a gap between files.
func (l *commitLog) create(start int64) (*file, error) {
	f := l.newFile(start)
	err := f.openForWriting(0)
	if err == nil {
		err = f.sync(0, 1)
	}
	if err == nil {
		err = l.fs.SyncDir(CommitLogDir)
	}
	if err != nil {
		f.discard()
		return nil, errors.Join(err, l.fs.Remove(f.name))
	}
	return f, nil
}

// openForWriting keeps the file mapped and reserves its space after from.
func (f *file) openForWriting(from int64) error {
	if err := f.hold(); err != nil {
		return err
	}
	defer f.drop()
	if err := f.region.Reserve(int(from), int(f.size)); err != nil {
		return err
	}
	f.writing.Store(true)
	return nil
}

// noteSize records the size of an append. Caller holds Store.mu.
func (l *commitLog) noteSize(size int) {
	if int64(size) > l.largest.Load() {
		l.largest.Store(int64(size))
	}
}

// needsPrefault reports whether the largest append, repeated at a log offset, would leave less than half a window prefaulted.
func (l *commitLog) needsPrefault(end int64) bool {
	return end+l.largest.Load()+warmWindow/2 > l.warm.Load()
}

// prefault touches the next window of the last file or the spare, unless that has happened since the request.
func (l *commitLog) prefault() {
	warm, end := l.warm.Load(), l.end.Load()
	if !l.needsPrefault(end) {
		return
	}
	from := max(end, warm)
	f := l.file(from)
	if f == nil {
		f = l.spare.Load()
	}
	if f == nil || from < f.start || from >= f.start+f.size || f.hold() != nil {
		return
	}
	defer f.drop()
	to := min(from+warmWindow, f.start+l.fileSize)
	if l.syncedOften() {
		f.region.Fetch(int(from-f.start), int(to-f.start))
	}
	f.region.Prefault(int(from-f.start), int(to-f.start))
	l.warm.CompareAndSwap(warm, to) // fails if the log was truncated meanwhile
	// One window for each append would never get ahead of appends that are as large.
	if l.needsPrefault(l.end.Load()) {
		l.prewarm.Wake()
	}
}

// syncedOften reports whether the next window should be cached in single pages, as Fetch makes them. After a fault,
// Linux may cache up to 2 MiB as one unit. That is cheaper to make, but every sync writes the whole last unit again.
func (l *commitLog) syncedOften() bool {
	const often = 4 // syncs in one window
	before := l.warmSyncs
	l.warmSyncs = l.syncs.Load()
	return l.warm.Load() == 0 || l.warmSyncs-before >= often
}

// sync makes everything below to durable.
func (l *commitLog) sync(to int64) error {
	if to <= l.flushed.Load() {
		return nil
	}
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	from := l.flushed.Load()
	to = min(to, l.end.Load())
	for _, f := range *l.files.Load() {
		lo, hi := max(from-f.start, 0), min(to-f.start, l.fileSize)
		if hi <= lo {
			continue
		}
		if err := l.syncFile(f, lo, hi); err != nil {
			return err
		}
		l.syncs.Add(1)
		if hi == l.fileSize {
			f.writing.Store(false)
		}
	}
	for to > from && !l.flushed.CompareAndSwap(from, to) {
		from = l.flushed.Load()
	}
	return nil
}

// rewrite makes the next sync write the log range [from, to), which a failed sync may have left in memory only.
func (l *commitLog) rewrite(from, to int64) error {
	for _, f := range *l.files.Load() {
		lo, hi := max(from-f.start, 0), min(to-f.start, l.fileSize)
		if hi <= lo {
			continue
		}
		if err := f.hold(); err != nil {
			return err
		}
		err := f.region.Reserve(int(lo), int(hi))
		if err == nil {
			region.Rewrite(f.region, int(lo), int(hi))
		}
		f.drop()
		if err != nil {
			return err
		}
	}
	return nil
}

// syncRange makes a part of a file durable.
func (l *commitLog) syncRange(f *file, from, to int64) error {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	return l.syncFile(f, from, to)
}

// syncFile is syncRange with syncMu held. After one failure it always fails: the system would report success for
// pages that it has not written.
func (l *commitLog) syncFile(f *file, from, to int64) error {
	if l.syncFailed == nil {
		l.syncFailed = f.sync(from, to)
	}
	return l.syncFailed
}

// cut truncates the log at end. It zeroes that file up to the offset written and removes later files, so that no later
// recovery finds stale records.
func (l *commitLog) cut(end, written int64) error {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	l.spareMu.Lock()
	defer l.spareMu.Unlock()
	l.end.Store(end)
	l.flushed.Store(min(end, l.flushed.Load()))
	l.warm.Store(0)
	l.damage.forget(func(d *Damage) bool { return d.Offset >= end })
	if err := l.removeFrom(max(end, l.min()+1)); err != nil {
		return err
	}
	if f := l.file(end); f != nil {
		if err := f.clearRange(end-f.start, min(written-f.start, f.size)); err != nil {
			return err
		}
	}
	l.want.Wake()
	// A killed process may have left a name that is not durable.
	return l.fs.SyncDir(CommitLogDir)
}

// removeFrom removes the spare and the files that start at or after an offset. It goes backwards and syncs each
// removal, so that a power cut leaves no gap. Caller holds spareMu or is Open.
func (l *commitLog) removeFrom(offset int64) error {
	files := *l.files.Load()
	keep := slices.DeleteFunc(slices.Clone(files), func(f *file) bool { return f.start >= offset })
	if len(keep) == 0 && len(files) > 0 {
		// A file that retention failed to remove would be left in front of a new log.
		if err := removeBelow(l.fs, CommitLogDir, files[0].start); err != nil {
			return err
		}
	}
	gone := slices.Clone(files[len(keep):])
	if spare := l.spare.Swap(nil); spare != nil {
		gone = append(gone, spare)
	}
	l.files.Store(&keep)
	for _, f := range slices.Backward(gone) {
		f.discard()
		if err := l.fs.Remove(f.name); err != nil {
			return err
		}
		if err := l.fs.SyncDir(CommitLogDir); err != nil {
			return err
		}
	}
	return nil
}

// clearRange durably zeroes a part of the file.
func (f *file) clearRange(from, to int64) error {
	if err := f.hold(); err != nil {
		return err
	}
	defer f.drop()
	if !clearDirty(f.b[from:to]) {
		return nil
	}
	return f.region.Sync(int(from), int(to))
}

// clearDirty zeroes b without writing to pages that are already zero, and reports whether it wrote.
func clearDirty(b []byte) (dirty bool) {
	for len(b) > 0 {
		n := min(len(zeros), len(b))
		if !bytes.Equal(b[:n], zeros[:n]) {
			clear(b[:n])
			dirty = true
		}
		b = b[n:]
	}
	return dirty
}

var zeros [pageSize]byte

func (l *commitLog) close() {
	if f := l.spare.Swap(nil); f != nil {
		f.discard()
	}
	for _, f := range *l.files.Load() {
		f.discard()
	}
}
