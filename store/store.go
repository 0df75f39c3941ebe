package store

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/internal/disk/priority"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/store/region"
)

// Store is an open store directory. It is safe for concurrent use.
type Store struct {
	opts      Options
	fs        region.FS
	lock      *dirLock
	budget    *mapBudget
	commitLog *commitLog
	queues    *queueTable
	light     lightQueues
	index     *index
	rules     topicRules
	carried   carriedFiles
	cache     *residency
	loaded    loadedChunks
	walkers   walkers
	dueReads  *priority.Gate
	lastTurn  atomic.Pointer[chan struct{}] // see awaitFetched
	meta      meta
	checksums checksumState
	replica   bool     // meta.Replica, readable without a lock
	lost      []string // see LostFiles; only Open changes it
	// progress is used only during Open.
	progress *progress

	mu        sync.Mutex      // the append lock: guards the fields up to published, and each queue's next
	lastStamp int64           // ms
	pending   []pendingRecord // appended; from committed on they wait for the disk or the replicas
	// unanswered holds the clients' puts that are published and still wait for the replicas, in log order.
	unanswered []pendingRecord
	aheadEnd   atomic.Int64 // the end of the last record that was published before the replicas had it
	committed  int
	fence      func() error
	sealed     error
	abandoned  bool
	refusal    error // why the role refused the last put, or nil
	failing    bool  // the last append failed and was logged
	measureAt  int64 // the log offset at which a store in memory next calls measureMemory
	closed     bool

	waitingBytes atomic.Int64           // see noteWaiting
	heldBack     atomic.Pointer[string] // see HeldBack

	older    olderStamps               // meta.OlderStamps, readable without a lock
	setbacks atomic.Pointer[[]setback] // in the order of the log; replaced under mu

	published    atomic.Int64 // every record below this log offset is in its queue, bytes
	checkpointed atomic.Int64 // log and queues are durable below, bytes
	lastFlush    atomic.Int64 // the log offset that was published at the last checkpoint, bytes

	flushMu        sync.Mutex      // serializes checkpoints
	indexFullUntil int64           // the checkpoint's index timestamp, ms; guarded by flushMu
	committing     []pendingRecord // the group that is being published

	waitsFrom atomic.Int64 // records from this log offset on go through the group commit
	visible   atomic.Int64 // a replicated log is readable below this offset
	replicas  atomic.Pointer[replication]

	changeMu    sync.Mutex // serializes deletions and a follower's changes, guards the next two; lock before flushMu
	publisher   publisher
	ordered     error // wraps ErrReopen once a change waits for the next Open
	following   atomic.Bool
	unconfirmed atomic.Bool
	lastRecord  atomic.Int64 // the start of a recent record, or 0

	confirmedAtOpen int64 // see Confirmed

	awaiting atomic.Pointer[chan struct{}] // see nextCommit

	watch    tasks.Signal
	watching atomic.Bool
	timeouts atomic.Int64

	retention atomic.Pointer[Retention]
	broken    atomic.Pointer[error]  // why all puts are refused, or nil
	full      atomic.Pointer[string] // why clients' records are refused, or nil
	copyBelow atomic.Int64           // while full is set, the log offset at which a slave stops copying
	pinned    atomic.Pointer[Pin]    // the pin that blocks retention, or nil
	manual    atomic.Bool            // DeleteExpired was called
	obsolete  atomic.Int64           // see ExpireBelow
	doubted   bool                   // pinned stands for Options.InDoubt; only cleanLoop uses it
	// removalFailed means that a file before the start of the log is still on the disk. Only cleanLoop uses it.
	removalFailed bool
	reserve       *reserve
	spaceMu       sync.Mutex                   // serializes checkSpace
	clean         tasks.Signal                 // wakes cleanLoop
	otherBytes    atomic.Int64                 // see SetOtherBytes
	yielding      atomic.Pointer[func() int64] // see CountAsFree

	tuning  atomic.Pointer[Tuning]
	maxBody atomic.Int64 // the largest body that clients may send, bytes
	puts    atomic.Int64
	putSize atomic.Int64

	wake   tasks.Signal  // the group commit has work
	dirty  chan struct{} // the flusher has work
	asleep atomic.Bool   // the flusher waits for dirty
	stop   chan struct{}
	wg     sync.WaitGroup

	started atomic.Bool
}

var errClosed = errors.New("store: closed")

// Open locks, checks and recovers a store directory, or creates one.
func Open(opts Options) (*Store, error) {
	if err := opts.setDefaults(); err != nil {
		return nil, err
	}
	s := &Store{
		opts: opts, cache: newResidency(&opts), stop: make(chan struct{}),
		wake: tasks.NewSignal(), dirty: make(chan struct{}, 1), clean: tasks.NewSignal(), watch: tasks.NewSignal(),
	}
	s.dueReads = priority.NewGate(opts.WireClock, s.stop)
	s.retention.Store(&opts.Retention)
	s.Tune(Tuning{opts.FlushIntervalMs, opts.FlushThoroughMs, opts.SyncFlushTimeoutMs, opts.MaxMsgsNumBatch})
	s.maxBody.Store(int64(opts.MaxMessageSize))
	switch {
	case opts.FS != nil:
		s.fs = opts.FS
	case opts.Memory != nil:
		s.fs = opts.Memory
	default:
		s.fs = region.OS{Root: opts.Dir}
	}
	if err := s.checkDir(); err != nil {
		return nil, err
	}
	if opts.onDisk() {
		lock, err := lockDir(opts.Dir)
		if err != nil {
			return nil, err
		}
		s.lock = lock
	}
	if opts.Wrap != nil {
		s.fs = opts.Wrap(s.fs)
	}
	if err := s.openSafely(); err != nil {
		s.closeFiles()
		return nil, err
	}
	return s, nil
}

// openSafely turns a memory fault into an error. On a full tmpfs even reading a hole faults.
func (s *Store) openSafely() (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("store: in %s: %w", s.opts.Dir, FaultOf(p))
		}
	}()
	return s.open()
}

func (s *Store) open() error {
	s.progress = newProgress(&s.opts)
	s.budget = newMapBudget(s.opts.MappedFiles)
	s.commitLog = newCommitLog(s.fs, s.budget, s.opts.CommitLogFileSize)
	s.queues = newQueueTable(s.fs, s.budget, s.opts.ConsumeQueueFileSize, s.probeCase())
	if err := s.loadMeta(); err != nil {
		return err
	}
	if err := s.commitLog.load(s.meta.CommitLogFileSize); err != nil {
		return err
	}
	if err := s.renew(); err != nil {
		return err
	}
	s.loadChecksums()
	if err := s.loadCarried(); err != nil {
		return err
	}
	s.noteLostCarried()
	if err := s.loadRules(); err != nil {
		return err
	}
	var err error
	if s.reserve, err = openReserve(s.fs, s.commitLog.fileSize); err != nil {
		return err
	}
	if err := s.queues.load(s.wasClosed(), s.meta.ConsumeQueueFileSize, s.progress); err != nil {
		return err
	}
	if err := s.dropMisfiled(); err != nil {
		return err
	}
	if err := s.takeFiledLight(); err != nil {
		return err
	}
	flushed, clean := s.meta.logEnd(), s.wasClosed()
	if err := s.recover(); err != nil {
		return err
	}
	s.noteLostLog(flushed)
	if err := s.beginCut(); err != nil {
		return err
	}
	if err := s.recoverLight(flushed, clean); err != nil {
		return err
	}
	s.beginChecksums()
	s.beginRole()
	if err := s.clampRules(); err != nil {
		return err
	}
	s.progress.begin(stepIndex, 0)
	if err := s.openIndex(); err != nil {
		return err
	}
	s.progress.begin(stepSync, 0)
	if err := s.markRunning(); err != nil {
		return err
	}
	if err := s.removeFiledLight(); err != nil {
		return err
	}
	return s.finishCut()
}

// Start starts flushing, indexing and retention.
func (s *Store) Start() error {
	// Take the reserve before puts can fill the disk. cleanLoop logs errors.
	s.noSpace(s.reserve.fill())
	s.startIndex()
	loops := []func(){s.spareLoop, s.prepareLoop, s.cleanLoop, s.flushLoop, s.tailLoop}
	if s.opts.SyncFlush {
		loops = append(loops, s.commitLoop, s.watchLoop)
	}
	for _, loop := range loops {
		s.run(loop)
	}
	s.started.Store(true)
	return nil
}

// run starts a goroutine. A memory fault ends it and marks the store broken.
func (s *Store) run(loop func()) {
	s.wg.Go(func() {
		debug.SetPanicOnFault(true)
		defer func() { s.breakOnFault(recover()) }()
		loop()
	})
}

// Close flushes, records the clean shutdown and unlocks the directory.
func (s *Store) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	s.mu.Unlock()
	close(s.stop)
	s.wg.Wait()
	s.changeMu.Lock()
	defer s.changeMu.Unlock()
	s.commit()
	s.failPending(errClosed)
	err := s.Writable()
	if err == nil {
		s.finishIndex()
		err = pagefault.Try(s.flushAtStop)
	}
	if err == nil {
		err = s.markStopped()
	}
	s.closeFiles()
	return err
}

func (s *Store) closeFiles() {
	s.closeLight()
	for _, q := range s.light.found.filed {
		q.close()
	}
	for _, f := range s.carried.list() {
		f.discard()
	}
	if s.index != nil {
		s.index.close()
	}
	if s.queues != nil {
		for _, q := range s.queues.all() {
			q.close()
		}
	}
	if s.commitLog != nil {
		s.commitLog.close()
	}
	if s.lock != nil {
		s.lock.unlock()
	}
}

// Queue returns an existing queue, or nil. It does not retain topic. For a light queue it returns a view with the bounds
// of this moment, so whoever waits for more must ask again.
func (s *Store) Queue(topic []byte, queueID int32) *ConsumeQueue {
	if queueID == 0 && lightname.Is(topic) {
		if q := s.lightView(topic); q != nil {
			return q
		}
	}
	return s.queues.find(topic, queueID)
}

// Queues returns a topic's queues, ordered by ID.
func (s *Store) Queues(topic string) []*ConsumeQueue {
	if lightname.Is(topic) {
		if q := s.lightView([]byte(topic)); q != nil {
			return []*ConsumeQueue{q}
		}
	}
	return s.queues.of(topic)
}

// MinCommitLogOffset returns the start of the log.
func (s *Store) MinCommitLogOffset() int64 { return s.commitLog.min() }

// MaxCommitLogOffset returns the end of the log. A following store leaves out the unpublished records, which Cut may
// take away at any time.
func (s *Store) MaxCommitLogOffset() int64 {
	if s.Following() {
		return s.Published()
	}
	return s.LogEnd()
}

// LastTimestamp returns the newest store timestamp in ms, or 0 for an empty store.
func (s *Store) LastTimestamp() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lastStamp
}

// Published returns the log offset below which all records are in their queues.
func (s *Store) Published() int64 { return s.published.Load() }

// FlushedOffset returns the log offset below which all records are durable.
func (s *Store) FlushedOffset() int64 { return min(s.commitLog.flushed.Load(), s.MaxCommitLogOffset()) }

// Epoch returns the store's random ID, which copies use to name their source.
func (s *Store) Epoch() uint64 { return s.meta.Epoch }

// FS returns the store's directory, where services keep their own files too.
func (s *Store) FS() region.FS { return s.fs }

// Stats holds the store's state and its totals since Open.
type Stats struct {
	Puts, PutBytes int64
	MaxOffset      int64 // end of the log, bytes
	FlushedOffset  int64 // durable below, bytes
	DirtyBytes     int64 // of the log, not yet durable
	Syncs          int64 // of the log, since the start: one system call each
	FlushError     error // why the store is not writable, or nil
	IndexBehind    int64 // bytes of the log that are not indexed yet
	IndexError     error // why indexing has stopped, or nil
	LightError     error // the damage of the table of light queues, why it cannot be written, or nil
	FlushTimeouts  int64 // puts answered with FLUSH_DISK_TIMEOUT
	// DiskFull is why the disk counts as full, or "".
	DiskFull     string
	DiskRatio    float64 // used part of the log's disk, 0 to 1
	ReserveBytes int64   // remaining reserve, without the spare log file
	MappedFiles  int
	// Pinned is the pin that blocks retention, or nil.
	Pinned *Pin
}

// Stats returns totals and state.
func (s *Store) Stats() Stats {
	flushed, end := s.commitLog.flushed.Load(), s.commitLog.end.Load()
	space, err := s.LogSpace()
	if err != nil {
		space = region.Space{}
	}
	return Stats{
		DiskFull: s.fullReason(), DiskRatio: space.Ratio(), ReserveBytes: s.reserve.left(),
		MappedFiles: s.budget.count(), Pinned: s.pinned.Load(),
		FlushTimeouts: s.timeouts.Load(), Syncs: s.commitLog.syncs.Load(),
		Puts: s.puts.Load(), PutBytes: s.putSize.Load(),
		MaxOffset: end, FlushedOffset: flushed, DirtyBytes: max(0, end-flushed), FlushError: s.Writable(),
		IndexBehind: s.indexBehind(), IndexError: s.index.err(), LightError: s.light.err(),
	}
}

func (s *Store) closing() bool { return tasks.Stopped(s.stop) }

// Writable returns an error if the store is broken. Stats reports a full disk.
func (s *Store) Writable() error {
	if err := s.broken.Load(); err != nil {
		return *err
	}
	return nil
}

func newEpoch() uint64 { return rand.Uint64() >> 1 }
