package clock

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
)

const (
	adjustEvery = time.Second                 // how soon a suspend or a step is noticed
	saveEvery   = time.Minute                 // how old the saved instant is at most
	slackNs     = int64(2 * time.Millisecond) // drift below this is not corrected
	// maxRate is how much faster or slower than the machine's monotonic clock the timeline
	// may run while it follows the wall, ns per second: 500 ppm.
	maxRate = 500_000
)

// TimelineOptions configure a Timeline.
type TimelineOptions struct {
	// File stores the clock's offsets: config/wheelmqClock.json in a store directory. Empty stores nothing.
	File string
	Log  logrus.FieldLogger
	// Wall reads the wall clock; nil: the machine's. Tests step it.
	Wall func() time.Time
}

// Timeline is the real message clock. It starts at the wall clock and runs at the rate of the monotonic clock,
// suspends included. A step of the wall clock therefore neither shortens nor lengthens a delay.
//
// A step of more than 100 ms is logged and changes only WallOffset. A smaller difference counts as drift and is
// corrected at up to 500 ppm.
//
// A file keeps the offsets over restarts. Within one boot the clock resumes from the boot clock. After a reboot it
// resumes at the saved distance from the wall clock, but never before the last saved instant. Removing the file while
// the server is stopped resets the clock to the wall clock.
//
// Suspends count on Linux, macOS and Windows. Only Linux and macOS identify boots.
type Timeline struct {
	opts   TimelineOptions
	src    sources
	anchor atomic.Pointer[anchor]

	resumed     *resumed // nil unless the clock has a file that says that store timestamps are wall time
	olderOffset time.Duration
	loadErr     error

	mu         sync.Mutex   // guards the fields below; never held while blocking
	lead       int64        // boot clock minus monotonic clock, ns; grows with every suspend
	wallOffset atomic.Int64 // wall clock minus message clock, ns; read without the lock
	steps      []step       // oldest first
	timers     map[*timelineTimer]struct{}
	unsaved    atomic.Bool // a step is not in the file yet

	saving  sync.Mutex // keeps saves in order
	saveErr atomic.Pointer[error]
	stop    chan struct{}
	wg      sync.WaitGroup
}

// anchor is a point that the timeline passes through, and how it runs from there.
type anchor struct {
	mono, store int64 // ns
	rate        int64 // beyond the monotonic clock's for one second, ns
}

func (a *anchor) at(mono int64) int64 {
	elapsed := mono - a.mono
	if a.rate == 0 {
		return a.store + elapsed
	}
	return a.store + elapsed + min(elapsed, int64(time.Second))*a.rate/int64(time.Second)
}

// OpenTimeline resumes the clock from its file. It writes nothing.
func OpenTimeline(opts TimelineOptions) *Timeline {
	return openTimeline(opts, machine(opts.Wall))
}

func openTimeline(opts TimelineOptions, src sources) *Timeline {
	l := &Timeline{opts: opts, src: src, timers: make(map[*timelineTimer]struct{}), stop: make(chan struct{})}
	r := src.read()
	store := r.wall
	if saved, ok := l.load(); ok {
		store = saved.resume(r, src.bootID)
		l.wallOffset.Store(saved.WallOffset)
		l.steps = saved.history(store)
		if saved.WallTimestamps {
			l.resumed = &resumed{saved: saved, held: store == saved.Instant}
		} else if isStep(saved.WallOffset) {
			l.olderOffset = time.Duration(saved.WallOffset)
		}
	}
	l.lead = r.boot - r.mono
	l.anchor.Store(&anchor{mono: r.mono, store: store})
	l.adjust()
	return l
}

// Start saves the clock and begins to watch the machine's clocks. SaveError reports a failed save.
func (l *Timeline) Start() {
	l.keep()
	l.wg.Add(1)
	go l.watch()
}

func (l *Timeline) keep() {
	l.unsaved.Store(false)
	if err := l.save(); err != nil {
		l.opts.Log.WithError(err).Error("cannot save the message clock; it may jump after a restart")
	}
}

// farthest limits NotBefore: a timestamp further ahead is corrupt.
const farthest = 366 * 24 * time.Hour

// NotBefore advances the clock to the store's newest timestamp. The clock can be behind if the clock's file was lost or the
// store came from another machine. Call NotBefore before Start.
func (l *Timeline) NotBefore(atMillis int64) {
	if l.resumed != nil {
		atMillis = l.resumed.reached(atMillis)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	mono := l.src.mono()
	now := l.anchor.Load().at(mono)
	behindMs := atMillis - now/int64(time.Millisecond)
	if behindMs <= 0 {
		return
	}
	entry := l.opts.Log.WithFields(logrus.Fields{"reached": atMillis, "now": now / int64(time.Millisecond)})
	if behindMs > farthest.Milliseconds() {
		entry.Error("the store has timestamps in the far future; the message clock ignores them")
		return
	}
	entry.Warn("the store is ahead of the wall clock; the message clock continues from the store's time")
	behind := behindMs * int64(time.Millisecond)
	l.anchor.Store(&anchor{mono: mono, store: now + behind})
	l.addStep(step{At: now + behind, By: -behind})
}

// Close stops watching and saves the clock.
func (l *Timeline) Close() error {
	close(l.stop)
	l.wg.Wait()
	return l.save()
}

func (l *Timeline) watch() {
	defer l.wg.Done()
	tick := time.NewTicker(adjustEvery)
	defer tick.Stop()
	var saved int64
	for {
		select {
		case <-tick.C:
		case <-l.stop:
			return
		}
		l.adjust()
		if now := l.src.mono(); l.unsaved.Load() || now-saved >= int64(saveEvery) {
			l.keep()
			saved = now
		}
	}
}

// adjust compares the machine's clocks: it makes up for a suspend, notices a step of the wall
// and chooses the rate for the next second.
func (l *Timeline) adjust() {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.src.read()
	old := l.anchor.Load()
	suspended := max(0, r.boot-r.mono-l.lead)
	l.lead += suspended
	next := &anchor{mono: r.mono, store: old.at(r.mono) + suspended}
	switch drift := r.wall - next.store - l.wallOffset.Load(); {
	case isStep(drift):
		s := step{At: next.store, By: drift}
		l.addStep(s)
		l.logStep(s)
		l.unsaved.Store(true)
	case drift > slackNs || drift < -slackNs:
		next.rate = min(max(drift, -maxRate), maxRate)
	}
	if suspended > 0 || next.rate != 0 || old.rate != 0 {
		l.anchor.Store(next)
		for t := range l.timers {
			t.sleep()
		}
	}
}

func (l *Timeline) nanos() int64 { return l.anchor.Load().at(l.src.mono()) }

// NowMillis implements Clock.
func (l *Timeline) NowMillis() int64 { return l.nanos() / int64(time.Millisecond) }

func (l *Timeline) ceilMillis() int64 {
	return (l.nanos() + int64(time.Millisecond) - 1) / int64(time.Millisecond)
}

// WallMillis is what the wall clock reads, ms since the Unix epoch.
func (l *Timeline) WallMillis() int64 { return l.src.wall() / int64(time.Millisecond) }

// WallOffset returns how far the wall clock is ahead: the sum of its steps plus uncorrected drift.
func (l *Timeline) WallOffset() time.Duration { return time.Duration(l.src.wall() - l.nanos()) }

// OlderTimestampOffset returns how far the store's timestamps can be behind the wall clock, if the last run stamped
// records with the message clock. Otherwise it returns 0.
func (l *Timeline) OlderTimestampOffset() time.Duration { return l.olderOffset }

// SaveError returns the error of the last save.
func (l *Timeline) SaveError() error {
	if err := l.saveErr.Load(); err != nil {
		return *err
	}
	return nil
}

// maxSleep bounds one sleep of a timer, so that no instant is too far to count in ns.
const maxSleep = 24 * time.Hour

// NewTimer implements Clock.
func (l *Timeline) NewTimer() Timer {
	t := &timelineTimer{line: l, c: make(chan struct{}, 1)}
	t.timer = time.AfterFunc(time.Hour, t.awake)
	t.timer.Stop()
	return t
}

// timelineTimer sleeps on the runtime's monotonic clock and checks the timeline when it wakes. The timeline re-arms
// it after an adjustment.
type timelineTimer struct {
	line  *Timeline
	c     chan struct{}
	timer *time.Timer
	at    int64 // ms; guarded by line.mu
}

func (t *timelineTimer) C() <-chan struct{} { return t.c }

func (t *timelineTimer) Arm(atMillis int64) {
	t.line.mu.Lock()
	defer t.line.mu.Unlock()
	t.forget()
	t.at = atMillis
	t.line.timers[t] = struct{}{}
	t.sleep()
}

func (t *timelineTimer) Disarm() {
	t.line.mu.Lock()
	defer t.line.mu.Unlock()
	t.forget()
}

func (t *timelineTimer) awake() {
	t.line.mu.Lock()
	defer t.line.mu.Unlock()
	if _, armed := t.line.timers[t]; armed {
		t.sleep()
	}
}

// sleep fires the armed timer if its instant is reached, and otherwise waits for it. line.mu
// is held.
func (t *timelineTimer) sleep() {
	now := t.line.nanos()
	if now/int64(time.Millisecond) >= t.at {
		t.forget()
		t.c <- struct{}{}
		return
	}
	wait := maxSleep
	if t.at-now/int64(time.Millisecond) < maxSleep.Milliseconds() {
		wait = time.Duration(t.at*int64(time.Millisecond) - now)
	}
	t.timer.Reset(wait)
}

// forget disarms and drops a value that was not received; then c has room for one. line.mu is
// held.
func (t *timelineTimer) forget() {
	t.timer.Stop()
	delete(t.line.timers, t)
	select {
	case <-t.c:
	default:
	}
}
