package store

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store/region"
)

const (
	// indexStep is the log growth that wakes the builder, and its batch size. Smaller amounts wait for the flusher or
	// a query.
	indexStep = 256 << 10
	// indexFarBehind is the lag in bytes above which queries do not wait for the builder.
	indexFarBehind = 64 << 20
)

// index finds records by key. One goroutine, the builder, writes it, so a put pays only for an occasional wake-up.
//
// Lock io before mu. mu is held for at most one batch or one hash chain.
type index struct {
	commitLog *commitLog
	fs        region.FS
	clock     clock.Clock
	log       logrus.FieldLogger
	geometry  indexGeometry // of new files
	// full reports whether the remaining disk space is kept for the broker's own records.
	full func() bool

	io    sync.Mutex   // serializes syncing and deleting files
	mu    sync.RWMutex // guards files and their contents
	files []*indexFile // ascending in time and log offset; only the last may not be full

	built  atomic.Int64  // every record below this log offset is in the index, bytes
	asked  atomic.Int64  // log end at the last wake-up
	wake   tasks.Signal  // the builder has work
	stuck  tasks.Failure // the builder's last error; it retries when woken
	failed tasks.Failure // stops the builder until the next start

	// progress is signalled after every batch; alive is guarded by its lock.
	progress *sync.Cond
	alive    bool // the builder is running or can be woken

	// The fields below belong to the builder.
	cursor logCursor
	keys   message.Memo[message.KeySpans]
	hashes []uint32
	put    int // keys already written of the record at built
	topic  []byte
	prefix int32 // Java hash of topic and '#'
	timers bool  // topic is the timers'
	rolled bool  // a full file may not be durable yet

	dirDirty atomic.Bool // the name of a file may not be durable
}

// indexMark is the durable part of the index: all records below Offset are in the earlier files or below unit Next of
// File.
type indexMark struct {
	File   string `json:"file,omitempty"` // "" when there is none
	Slots  uint32 `json:"slots,omitempty"`
	Units  uint32 `json:"units,omitempty"`
	Next   uint32 `json:"next,omitempty"`
	Offset int64  `json:"offset"`
	Files  int    `json:"files,omitempty"` // fewer at the next start mean a lost or expired file
}

func newIndex(log *commitLog, fs region.FS, opts *Options, full func() bool) *index {
	return &index{
		full: full, commitLog: log, fs: fs, clock: opts.Clock, log: opts.Log,
		wake: tasks.NewSignal(), progress: sync.NewCond(&sync.Mutex{}),
		geometry: indexGeometry{slots: uint32(opts.MaxHashSlotNum), units: uint32(opts.MaxIndexNum)},
		cursor:   logCursor{commitLog: log},
	}
}

// offer wakes the builder if the log has grown by indexStep. Every put calls it.
func (ix *index) offer(end int64) {
	if end-ix.asked.Load() >= indexStep {
		ix.request(end)
	}
}

// request wakes the builder unless all records below end are indexed.
func (ix *index) request(end int64) {
	if end <= ix.built.Load() {
		return
	}
	ix.asked.Store(end)
	ix.wake.Wake()
}

// run is the builder's goroutine. published returns the readable end of the log.
func (ix *index) run(published func() int64, stop <-chan struct{}) {
	for ix.wake.Await(stop) {
		ix.build(published, stop)
	}
	ix.setAlive(false)
}

// setAlive sets alive and wakes waiting queries.
func (ix *index) setAlive(on bool) {
	ix.progress.L.Lock()
	ix.alive = on
	ix.progress.L.Unlock()
	ix.progress.Broadcast()
}

// build indexes until it reaches the end of the log or fails.
func (ix *index) build(published func() int64, stop <-chan struct{}) {
	report := progressReport{ix: ix, started: ix.clock.NowMillis()}
	defer report.done()
	defer ix.cursor.leave()
	for end := published(); ix.built.Load() < end && ix.failed.Err() == nil; end = published() {
		if tasks.Stopped(stop) {
			return
		}
		err := ix.batch(end)
		if pagefault.Is(err) {
			ix.fail(err) // a unit may be half written
		}
		if err == nil {
			err = ix.syncFull()
		}
		ix.setStuck(err)
		ix.setAlive(true)
		if err != nil {
			return
		}
		report.update(end)
	}
}

// setStuck records the result of a batch and logs the first error.
func (ix *index) setStuck(err error) {
	if err != nil {
		err = fmt.Errorf("store: indexing has stopped: %w", err)
	}
	if ix.stuck.Note(err) {
		ix.log.WithError(err).WithField("offset", ix.built.Load()).Error("newer messages cannot be found by key")
	}
}

// progressReport logs a long rebuild.
type progressReport struct {
	ix            *index
	started, last int64 // ms; last is 0 before the first line
}

// update logs once a second while the builder is far behind.
func (r *progressReport) update(end int64) {
	built, now := r.ix.built.Load(), r.ix.clock.NowMillis()
	if end-built < indexFarBehind || now-max(r.started, r.last) < 1000 {
		return
	}
	r.last = now
	r.ix.log.WithFields(logrus.Fields{"built": built, "end": end}).Info("the index is being built")
}

func (r *progressReport) done() {
	if r.last > 0 {
		r.ix.log.WithFields(logrus.Fields{"built": r.ix.built.Load(), "took": r.ix.clock.NowMillis() - r.started}).
			Info("the index is built")
	}
}

// fail stops the builder after a failed sync. The next start resumes from the last mark.
func (ix *index) fail(err error) { ix.failed.Keep(err) }

// err returns why the builder is not progressing, or nil.
func (ix *index) err() error { return cmp.Or(ix.failed.Err(), ix.stuck.Err()) }

// batch indexes up to indexStep bytes below end.
func (ix *index) batch(end int64) (err error) {
	defer pagefault.Arm().Catch(&err)
	ix.mu.Lock()
	defer ix.mu.Unlock()
	at := ix.built.Load()
	ix.cursor.at = max(at, ix.commitLog.min()) // retention may have deleted the file that the cursor holds
	for stop := min(ix.cursor.at+indexStep, end); ix.cursor.at < stop; {
		if !ix.cursor.next(end) {
			if ix.cursor.at < end {
				err = fmt.Errorf("the log cannot be read at %d", ix.cursor.at)
			}
			break
		}
		if ix.cursor.record.CommitLogOffset != at {
			// Retention may have deleted the half-indexed record.
			ix.put = 0
		}
		if err = ix.add(&ix.cursor.record); err != nil {
			ix.cursor.at = ix.cursor.record.CommitLogOffset
			break
		}
		ix.put = 0
	}
	ix.publish(ix.cursor.at)
	return err
}

// publish writes the last file's header and advances built. Caller holds mu.
func (ix *index) publish(built int64) {
	if last := ix.last(); last != nil && last.dirty {
		last.writeHeader()
	}
	ix.built.Store(built)
}

func (ix *index) last() *indexFile {
	if len(ix.files) == 0 {
		return nil
	}
	return ix.files[len(ix.files)-1]
}

// add indexes a record's keys. A retry skips the keys already written. Caller holds mu.
func (ix *index) add(v *message.Outline) error {
	ix.hashKeys(v)
	for ix.put < len(ix.hashes) {
		f := ix.last()
		if f == nil || f.full() {
			var err error
			if f, err = ix.roll(); err != nil {
				return err
			}
		}
		n := min(len(ix.hashes)-ix.put, int(f.units-f.head.next))
		if last := f.head.next + uint32(n) - 1; f.lacksSpace(last) {
			if err := ix.reserve(f, last); err != nil {
				return err
			}
		}
		f.put(v.CommitLogOffset, v.StoreTimestamp, ix.hashes[ix.put:][:n]...)
		ix.put += n
	}
	return nil
}

// errDiskFull keeps the index from using the last space of a full disk.
var errDiskFull = fmt.Errorf("the disk is full: %w", region.ErrNoSpace)

// reserve reserves disk space up to a unit.
func (ix *index) reserve(f *indexFile, unit uint32) error {
	if ix.full() {
		return errDiskFull
	}
	return f.reserve(unit)
}

// hashKeys collects the hashes of topic#UNIQ_KEY, topic#key for each of KEYS, and topic#T#TAGS. A timer's cancel also
// has the key that it cancels, a keyed timer has its timer key, and a rollback record has none.
func (ix *index) hashKeys(v *message.Outline) {
	ix.hashes = ix.hashes[:0]
	if v.SysFlag&message.SysFlagTransactionMask == message.SysFlagRollback {
		return
	}
	props := v.Properties
	keys := ix.keys.Of(props, (*message.KeySpans).Walk)
	if ix.topic == nil || string(ix.topic) != string(v.Topic) {
		ix.topic = append(ix.topic[:0], v.Topic...)
		ix.prefix = message.JavaHash(message.JavaHash(0, v.Topic), []byte{'#'})
		ix.timers = string(v.Topic) == message.TopicTimer
	}
	hashes, prefix := ix.hashes, ix.prefix
	if key := keys.UniqKey.Of(props); key != nil {
		hashes = append(hashes, indexHash(message.JavaHash(prefix, key)))
	}
	for key, rest := []byte(nil), keys.Keys.Of(props); len(rest) > 0; {
		if key, rest = message.NextKey(rest); len(key) > 0 {
			hashes = append(hashes, indexHash(message.JavaHash(prefix, key)))
		}
	}
	if tags := keys.Tags.Of(props); tags != nil {
		hashes = append(hashes, indexHash(message.JavaHash(tagsPrefix(prefix), tags)))
	}
	if ix.timers {
		if key := message.CancelledKey(props); key != nil && string(key) != string(keys.UniqKey.Of(props)) {
			hashes = append(hashes, indexHash(message.JavaHash(prefix, key)))
		}
	}
	if key := message.IndexedTimerKey(v.Topic, props); key != nil {
		hashes = append(hashes, indexHash(message.JavaHash(message.JavaHash(prefix, []byte(message.TimerKeyPrefix)), key)))
	}
	ix.hashes = hashes
}

// tagsPrefix extends the hash of "topic#" by "T#".
func tagsPrefix(prefix int32) int32 { return (prefix*31+'T')*31 + '#' }

// close unmaps the files. The builder must have stopped.
func (ix *index) close() {
	ix.io.Lock()
	defer ix.io.Unlock()
	ix.mu.Lock()
	defer ix.mu.Unlock()
	for _, f := range ix.files {
		f.close()
	}
	ix.files = nil
}

// close unmaps the file; later queries see it as empty.
func (f *indexFile) close() {
	if f.closed {
		return
	}
	f.closed = true
	f.head = indexHeader{next: 1}
	f.b = nil
	// Unmapping a valid mapping cannot fail.
	_ = f.region.Close()
}
