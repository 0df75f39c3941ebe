package timer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/disk/priority"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
	wheel "github.com/wheelmq/wheelmq/store/timer"
)

const never = clock.Never

var topicTimer = []byte(message.TopicTimer)

// Appender stores records, singly or in groups.
type Appender interface {
	due.Appender
	Collect(g *store.Group, rec *message.Record, origin appender.Origin) (full bool, err error)
	PutGroup(g *store.Group, done store.Completion) (stored int, pending bool, err error)
}

// Options configure a Service.
type Options struct {
	Enabled     bool  // timerWheelEnable
	PrecisionMs int64 // timerPrecisionMs, at most 1,000
	Clock       clock.Clock
	WireClock   clock.Clock // paces the checkpoints
	Store       *store.Store
	FS          region.FS // of the store; the service keeps its files in timer/
	Appender    Appender
	Park        due.Parker
	Topics      due.Topics
	MaxDelayMs  int64 // limit of Reschedule (timerMaxDelaySec); 0 means none
	SaveMs      int64 // checkpoint interval; 0 means 3,000
	NamesMemory int   // bytes of changed named timers that wait in memory; 0 means 16 MiB
	// CacheBytes is the memory that is available for cached files and the heap. With 0, no record is staged.
	CacheBytes int64
	Log        logrus.FieldLogger
	Metrics    prometheus.Registerer // may be nil
	Health     *health.Registry      // may be nil
	Stall      due.Stall             // may be nil
	Scan       *due.Scan             // must run before the service is used; nil: New scans the log
	Lateness   *due.Lateness         // may be nil
	// OverdueMs is the lateness that degrades health (delayOverdueThreshold); 0 means 2,000.
	OverdueMs int64
	// Hangs reports whether the watchdog considers the service hung. It may be nil.
	Hangs       func() bool
	Differences *difference.Set // may be nil
	// Counted receives the number and bytes of the copies appended to a topic. It must not block and may be nil.
	Counted func(topic string, n, size int64)
	// Shared reports whether other broker groups may have a topic, and so get copies of its cancellation messages. It runs under
	// the lock, must not block and may be nil.
	Shared func(topic string) bool
	// Standby makes the service follow a master's log and append nothing until Promote.
	Standby bool
	// InOrder delivers strictly by due time instead of round robin, and makes Settle exact. Virtual clocks need it.
	InOrder bool
	// First waits for the deliveries that precede timers of the same due time. Only InOrder uses it; it may be nil.
	First func(ctx context.Context) error
}

// Service delivers timer messages when they are due. It is safe for concurrent use.
type Service struct {
	env
	enqueuer   enqueuer
	handover   handover
	sorter     sorter
	stager     stager
	prefetcher prefetcher
	loader     loader
	delivery   delivery
	scans      fileScans
	changes    changes
	lister     lister
	names      names
	intake     intake
	mender     mender
	series     series
	standby    standby
	slave      rocketMQSlave
	pin        pin
	saver      saver
	stats      statsCache

	openedAt  int64        // on the message clock
	soonUntil atomic.Int64 // short delays are expected until this time
}

// env is what all parts of a Service share. A part names the other parts it calls in its own fields.
type env struct {
	opts    Options
	store   *store.Store
	clock   clock.Clock
	log     logrus.FieldLogger
	loop    *due.Loop
	state   state
	records records
	parked  atomic.Int64
	// following is set on a standby. It changes under the lock.
	following  atomic.Bool
	maxDelayMs atomic.Int64 // as Options.MaxDelayMs
}

// state is the mutable state of a Service.
//
// mu is "the lock" in this package, and also guards the parts. An unexported method of a part needs the lock, unless the
// method takes the lock or says otherwise. The lock is released between batches and during long file reads.
type state struct {
	mu        sync.Mutex
	closed    bool // no more file scans may start
	timelines timelines
	topics    due.TopicCounts[topicStats]

	// queueOffset is the next timer queue offset to enqueue.
	queueOffset int64
	loaded      int // loaded messages that are not in flight
	// version grows with every change that a checkpoint must record.
	version     int64
	delivered   deliveredSet
	copies      masterCopies
	unread      int64 // log offset from which a standby has not looked for copies yet; else never
	superseding superseding
	rescheduled rescheduled
	doubtful    [doubts]atomic.Int64 // the seconds of the doubts in rescheduled, for readers without the lock
	recent      *recentCancels       // nil before the first
	recalls     recalls
	damage      damage
}

// damage counts entries that were found missing.
type damage struct {
	since  int64 // since the start
	before int64 // before the start, from the checkpoint
}

// topicCount counts the pending messages of a real topic. A message cancelled by key counts until it is due.
type topicCount = due.TopicCount[topicStats]

// New recovers the pending timers. Nothing is delivered before Start.
func New(opts Options) (*Service, error) {
	opts.SaveMs = cmp.Or(max(opts.SaveMs, 0), saveMs)
	opts.PrecisionMs = cmp.Or(max(opts.PrecisionMs, 0), 1000)
	opts.NamesMemory = cmp.Or(opts.NamesMemory, defaultNamesMemory)
	opts.OverdueMs = cmp.Or(opts.OverdueMs, defaultOverdueMs)
	loop := due.LoopOptions{Name: "timer", Clock: opts.Clock, Stall: opts.Stall, Subject: "timer messages", Log: opts.Log}
	if opts.Standby {
		loop.WireClock = opts.WireClock
	}
	s := &Service{env: env{
		opts: opts, store: opts.Store, clock: opts.Clock, log: opts.Log, loop: due.NewLoop(loop),
		state:   state{superseding: make(superseding), rescheduled: make(rescheduled), unread: never},
		records: records{store: opts.Store, precisionMs: opts.PrecisionMs, log: opts.Log},
	}}
	s.following.Store(opts.Standby)
	s.assemble()
	if err := s.open(); err != nil {
		return nil, err
	}
	s.stager.countAsFree()
	s.openedAt = s.clock.NowMillis()
	return s, nil
}

// assemble connects the parts.
func (s *Service) assemble() {
	e, o := &s.env, &s.opts
	copier := func() *due.Copier { return due.NewCopier(o.Store, o.Topics, message.TopicTimer, o.Differences) }
	s.scans = fileScans{env: e}
	s.names = names{env: e, replaced: make(map[int64]*named), sieves: make(map[string]*sieve), siftLimits: defaultSiftLimits}
	s.mender = mender{env: e, names: &s.names, saver: &s.saver, sweep: s.Sweep}
	s.series = series{env: e, names: &s.names, enqueuer: &s.enqueuer, changes: &s.changes, lastPut: noOffset}
	s.enqueuer = enqueuer{env: e, names: &s.names, intake: &s.intake, scans: &s.scans, copier: copier(),
		own: s.handover.own, partial: noOffset, limit: never, rolls: rolls{records: &s.records}}
	s.handover = handover{env: e, enqueuer: &s.enqueuer, done: sync.NewCond(&s.state.mu),
		save: func() error { return s.saver.save(false) }}
	s.sorter = sorter{env: e, enqueuer: &s.enqueuer, jobs: make(chan job, maxJobs)}
	s.stager = stager{env: e, enqueuer: &s.enqueuer, loaded: make(chan struct{}),
		stage: wheel.NewStage(wheel.Options{FS: o.FS, Dir: stageDir, Log: o.Log}, s.records.original)}
	s.prefetcher = prefetcher{env: e, names: &s.names, stager: &s.stager, wake: tasks.NewSignal(), seconds: make(chan ID, maxNamePrefetches),
		turnOf: make(map[streamKey]int), aheadLimit: priority.AheadLimit(o.CacheBytes)}
	s.loader = loader{
		env: e, sorter: &s.sorter, prefetcher: &s.prefetcher, cancelled: &s.delivery.cancelled, surveyFrom: surveyFrom, maxLoaded: maxLoaded,
	}
	s.delivery = delivery{env: e, copier: copier(), names: &s.names, series: &s.series, prefetcher: &s.prefetcher,
		holdback: holdback{inherited: &s.records.inherited}, blocked: blockedTopics{topics: make(map[string]*blockedTopic)}}
	s.standby = standby{env: e, enqueuer: &s.enqueuer, delivery: &s.delivery, names: &s.names}
	s.pin = pin{env: e, enqueuer: &s.enqueuer, saved: never, current: never, version: -1}
	s.pin.from.Store(never)
	s.saver = saver{env: e, enqueuer: &s.enqueuer, handover: &s.handover, pin: &s.pin, names: &s.names,
		delivered: &s.delivery.delivered, rates: rates{at: o.WireClock.NowMillis()}}
	s.changes = changes{env: e, enqueuer: &s.enqueuer, handover: &s.handover, scans: &s.scans, names: &s.names,
		blocked: &s.delivery.blocked, stage: s.stager.stage}
	s.LimitDelay(o.MaxDelayMs)
	s.lister = lister{env: e, enqueuer: &s.enqueuer, blocked: &s.delivery.blocked, scans: &s.scans}
	s.stats = statsCache{env: e, enqueuer: &s.enqueuer, collect: s.collectStats}
}

// Start starts delivery, unless timerWheelEnable is false.
func (s *Service) Start() {
	if !s.opts.Enabled {
		if n := s.Count(); n > 0 {
			s.log.WithField("messages", n).Warn("timerWheelEnable is false: pending timer messages will not be delivered")
		}
		return
	}
	s.series.start()
	s.saver.started = true
	s.stager.startEnd = s.store.LogEnd() // its goroutine may begin after the first sends
	s.loop.Go(func() { s.loop.Run(s.pass) })
	for _, run := range []func(){s.sorter.run, s.stager.run, s.prefetcher.run, s.prefetcher.runNames, s.saver.run} {
		s.loop.Go(run)
	}
}

// Save writes a checkpoint.
func (s *Service) Save() error {
	if !s.opts.Enabled {
		return nil
	}
	return s.saver.save(false)
}

// Close stops the service and saves a checkpoint. If no timer is pending, it returns the store to RocketMQ.
func (s *Service) Close() error {
	s.loop.Stop()
	var err error
	if s.saver.confirmed(s.store.MaxCommitLogOffset()) {
		s.saver.prepareLast()
		err = s.Save()
	}
	back := err == nil && s.saver.confirmed(s.store.LogEnd()) && s.nonePending()
	if errors.Is(err, region.ErrNoSpace) {
		// Save has logged it. Nothing is lost: the next start reads more of the queue.
		err = nil
	}
	err = errors.Join(err, s.closeFiles(), s.saver.removeListedNames())
	s.stats.close()
	if err == nil && back {
		err = s.handover.handBack()
	}
	return err
}

func (s *Service) closeFiles() error {
	s.state.mu.Lock()
	s.state.closed = true
	s.state.mu.Unlock()
	s.scans.reading.Wait()
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	return errors.Join(s.state.timelines.close(), s.stager.stage.Close(), s.names.table.Load().rows.Close())
}

// nonePending reports whether this server owns the timers and no message or cancel is left.
func (s *Service) nonePending() bool {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	if !s.handover.blocked || s.handover.takingOver() || s.state.topics.Total() > 0 ||
		s.enqueuer.lag() > 0 || s.enqueuer.replaying() || s.delivery.inFlight > 0 {
		return false
	}
	for _, tl := range s.state.timelines {
		stats := tl.wheel.Stats()
		left := stats.Entries()
		for _, b := range tl.loaded {
			if !b.finished() {
				return false
			}
			if b.second < tl.now(s.clock.NowMillis())/1000 || !b.hasCancels() {
				left -= tl.wheel.Count(b.second)
			}
		}
		if left > 0 {
			return false
		}
	}
	return true
}

// unlocked releases the lock while do runs.
func (s *state) unlocked(do func()) {
	s.mu.Unlock()
	defer s.mu.Lock()
	do()
}

// yieldLock lets a waiting goroutine take the lock.
func (s *state) yieldLock() { s.unlocked(func() {}) }

// topicOf returns the count of a timer record's real topic.
func (s *state) topicOf(v *message.View) *topicCount {
	return s.topics.OfBytes(message.PropertyValue(v.Properties, message.PropertyRealTopic))
}

func (e *env) stopped() bool { return e.loop.Context().Err() != nil }

// sleep waits for ms on the wire clock. It returns false if the service stops or cancel is closed first.
func (e *env) sleep(ms int64, cancel <-chan struct{}) bool {
	return sleep(e.loop.Context(), e.opts.WireClock, ms, cancel)
}

// sleep reports whether ms have passed before ctx has ended or early has delivered.
func sleep(ctx context.Context, c clock.Clock, ms int64, early <-chan struct{}) bool {
	return tasks.Wait(ctx, c, c.NowMillis()+ms, early)
}

// park parks a message that can never be delivered.
func (e *env) park(rec *message.Record, reason string) error {
	if err := e.opts.Park.Park(rec, "timer", reason); err != nil {
		return fmt.Errorf("timer: %w", err)
	}
	e.parked.Add(1)
	return nil
}

// blockedAfter is the number of consecutive failures tolerated before health degrades.
const blockedAfter = 3

// retryLevel returns the log level for a failure. Only the failure that makes a retry blocked is a warning.
func retryLevel(failures int) logrus.Level {
	if failures == blockedAfter+1 {
		return logrus.WarnLevel
	}
	return logrus.DebugLevel
}
