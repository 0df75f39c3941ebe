package pop

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/broker/pop/journal"
	"github.com/wheelmq/wheelmq/broker/stats"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// Topics creates retry and dead-letter topics.
type Topics interface {
	CreateRetry(name string, queueNums, perm int32) *topic.Config
	Get(name []byte) *topic.Config
	Update(config topic.Config) (changed bool, err error)
}

// Groups supplies the retry limits of groups.
type Groups interface {
	Find(name []byte) *subscription.Config
}

// Options configure a Service.
type Options struct {
	Stats *stats.Service // counts failed deliveries; may be nil

	Settings
	// Visible is called, with locks held, when a block ends or a queue falls below MaxInFlight. It must not block.
	Visible func(Key)
	// Due, if not nil, is called when the earliest deadline moves closer. It must not block.
	Due func()
	// Shared, if not nil, reports whether another group claims the name of a retry topic. Retries then take RetryV2's.
	Shared func(group, retryTopic string) bool
	// MessageTTL returns the message.ttl of a topic in ms, or 0. Without it retries do not keep the life of their message.
	MessageTTL func(topic []byte) int64
	StoreHost  netip.AddrPort
	Clock      clock.Clock
	WireClock  clock.Clock // paces the journal
	// Cluster is part of the name of RocketMQ's revive topic.
	Cluster string
	// Config is the directory of OrderFile. It may be nil.
	Config persist.Dir
	FS     region.FS // the store's tree; the journal is in pop/
	Sync   bool      // answer pops and acknowledgements only when they are durable (SYNC_FLUSH)
	// JournalFileSize is the size of a journal file in bytes; 0 means 4 MiB.
	JournalFileSize int
	Store           *store.Store
	Appender        due.Appender
	Topics          Topics
	Groups          Groups
	Offsets         *offset.Table
	Park            due.Parker
	Scan            *due.Scan // nil: New scans the log itself
	Stall           due.Stall // may be nil
	Log             logrus.FieldLogger
	Metrics         prometheus.Registerer // may be nil
	Health          *health.Registry      // may be nil

	Differences *difference.Set
	// Standby makes the service follow its master and append nothing until Promote.
	Standby bool
}

// Settings are keys that may change while the server runs.
type Settings struct {
	// RetryV2 is enableRetryTopicV2: retries go to %RETRY%group+topic.
	RetryV2 bool
	// SeparateRetryQueues is useSeparateRetryQueue: a retry keeps its queue ID, and so its priority.
	SeparateRetryQueues bool
	// MaxInFlight is the number of in-flight messages at which a window stops serving pops; 0 means no limit.
	MaxInFlight int64
}

// Service tracks in-flight messages and revives those that are not acknowledged in time.
type Service struct {
	opts     Options
	settings atomic.Pointer[Settings]
	renewer  atomic.Pointer[Renewer]
	standby  atomic.Bool
	changes  atomic.Int64 // records written

	mu      sync.RWMutex // guards windows, count and byID
	windows map[groupTopic]map[int32]*Window
	count   int       // of windows
	byID    []*Window // nil for deleted windows

	journal  *journal.Journal
	resets   *persist.Background // saves the offsets after a pop has followed a reset
	copying  sync.Mutex          // keeps a copy from recreating a retry topic that is being deleted
	live     [ring]atomic.Int64
	inFlight atomic.Int64 // unordered messages only
	tasks    taskHeap
	loop     *due.Loop
	reviver  reviver
	importer importer
	counts   counts
	damage   string // journal damage found at start-up
}

// New returns a Service with the recovered state. It is ready once opts.Scan has run.
func New(opts Options) (*Service, error) {
	s := &Service{
		opts: opts, windows: make(map[groupTopic]map[int32]*Window), resets: persist.NewBackground(opts.Offsets.Save),
		loop: due.NewLoop(due.LoopOptions{
			Name: "pop", Clock: opts.Clock, Stall: opts.Stall, Subject: "retries of popped messages", Log: opts.Log,
		}),
	}
	s.settings.Store(&opts.Settings)
	s.standby.Store(opts.Standby)
	s.reviver.init(s)
	s.importer.init(s)
	s.journal = journal.Open(journal.Options{
		FS: opts.FS, Dir: journalDir, FileSize: opts.JournalFileSize, Epoch: opts.Store.Epoch(), Sync: opts.Sync,
		WireClock: opts.WireClock, Log: opts.Log, State: compactor{s: s, offsets: make([]int64, 0, maxPerRecord)},
		Reserve: opts.Store,
	})
	if err := s.recover(); err != nil {
		return nil, fmt.Errorf("pop: %w", err)
	}
	return s, nil
}

// Set changes the settings and wakes held pops, which the old settings may have blocked.
func (s *Service) Set(settings Settings) {
	if *s.settings.Swap(&settings) == settings {
		return
	}
	for _, w := range s.all() {
		s.visible(w.key)
	}
}

const journalDir = "pop"

// Start starts the service's goroutines.
func (s *Service) Start() {
	s.journal.Start()
	s.loop.Go(func() { s.loop.Run(s.reviver.pass) })
}

// Close stops the service and syncs the journal. It marks the journal as closed only if the consumer offsets are
// saved, because recovery then takes a lower offset for a reset.
func (s *Service) Close() error {
	s.loop.Stop()
	_ = s.resets.Wait() // the next save repeats a failed one
	unsaved, end := s.opts.Offsets.Save(), s.journal.Close
	if unsaved != nil {
		end = s.journal.CloseUnclean
	}
	if err := errors.Join(unsaved, end()); err != nil {
		return fmt.Errorf("pop: %w", err)
	}
	return nil
}

// Save syncs the journal. It must precede each save of the consumer offsets, which already point past in-flight
// messages.
func (s *Service) Save() error {
	if err := s.journal.Sync(); err != nil {
		return fmt.Errorf("pop: %w", err)
	}
	return nil
}

// Recheck makes the service read Options.Stall and the starts of the queues again.
func (s *Service) Recheck() { s.loop.Wake() }

// Settle waits until all expired messages are in their retry topics. It returns the next deadline in ms, or
// clock.Never. The service must be running.
func (s *Service) Settle(ctx context.Context) (next int64, err error) { return s.loop.Settle(ctx) }

func (s *Service) visible(k Key) {
	if s.opts.Visible != nil {
		s.opts.Visible(k)
	}
}

// find returns an existing window, or nil.
func (s *Service) find(k Key) *Window {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.windows[k.pair()][k.QueueID]
}

// FindWindows fills dst with the windows of consecutive queues from first on. A queue that was never popped gets nil.
func (s *Service) FindWindows(first Key, dst []*Window) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	windows := s.windows[first.pair()]
	for i := range dst {
		dst[i] = windows[first.QueueID+int32(i)]
	}
}

func (s *Service) window(k Key) *Window {
	if w := s.find(k); w != nil {
		return w
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.windows[k.pair()][k.QueueID]
	if w == nil {
		w = s.add(k, uint32(len(s.byID)))
	}
	return w
}

// add creates a window. s.mu is held.
func (s *Service) add(k Key, id uint32) *Window {
	w := &Window{
		s: s, key: k, group: []byte(k.Group), topic: []byte(k.Topic), id: id,
		cursor: offset.None, committed: offset.None,
	}
	w.progress.Bind(s.opts.Offsets, w.group, w.topic, k.QueueID)
	s.declare(w)
	for int(id) >= len(s.byID) {
		s.byID = append(s.byID, nil)
	}
	windows := s.windows[k.pair()]
	if windows[k.QueueID] == nil { // a corrupt journal may declare a key twice
		s.count++
	}
	collect.Put(&windows, k.QueueID, w)
	s.windows[k.pair()], s.byID[id] = windows, w
	return w
}

// all returns the windows in the order of their IDs.
func (s *Service) all() []*Window {
	s.mu.RLock()
	defer s.mu.RUnlock()
	all := make([]*Window, 0, s.count)
	for _, w := range s.byID {
		if w != nil {
			all = append(all, w)
		}
	}
	return all
}

// at returns the window with an ID, or nil if it was deleted.
func (s *Service) at(id uint32) *Window {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if int(id) >= len(s.byID) {
		return nil
	}
	return s.byID[id]
}

// DeleteTopic drops the windows of a topic.
func (s *Service) DeleteTopic(name string) { s.delete(func(k *Key) bool { return k.Topic == name }) }

// DeleteGroup drops the windows of a group.
func (s *Service) DeleteGroup(name string) { s.delete(func(k *Key) bool { return k.Group == name }) }

// DeleteWindows drops the windows of a group in a stored topic.
func (s *Service) DeleteWindows(group, topic string) {
	s.delete(func(k *Key) bool { return k.Group == group && k.Topic == topic })
}

func (s *Service) delete(match func(*Key) bool) {
	s.copying.Lock()
	defer s.copying.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, windows := range s.windows {
		for _, w := range windows {
			if match(&w.key) {
				s.drop(w)
			}
		}
	}
}

// drop deletes a window. s.mu is held.
func (s *Service) drop(w *Window) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.record.begin(w.id)
	if _, _, err := w.write(recordDropped, true); err != nil {
		s.opts.Log.WithError(err).WithField("topic", w.key.Topic).
			Error("cannot write a deletion to the pop journal; its in-flight messages may return after a restart")
	}
	s.forget(w)
}

// forget removes a window from memory. s.mu and w.mu are held, except during recovery.
func (s *Service) forget(w *Window) {
	pair := w.key.pair()
	if s.windows[pair][w.key.QueueID] != nil {
		s.count--
	}
	delete(s.windows[pair], w.key.QueueID)
	if len(s.windows[pair]) == 0 {
		delete(s.windows, pair)
	}
	s.byID[w.id] = nil
	w.flights.each(0, math.MaxInt64, func(_ int64, e *entry) bool {
		s.countInFile(e.file, -1)
		s.reviver.forget(e)
		return true
	})
	s.inFlight.Add(-w.flights.n)
	w.deleted = true
	w.flights = flightTable{}
	w.block = nil
}

func (s *Service) log(k Key) *logrus.Entry {
	return s.opts.Log.WithFields(logrus.Fields{"group": k.Group, "topic": k.Topic, "queueId": k.QueueID})
}
