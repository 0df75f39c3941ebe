package timer

import (
	"errors"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/disk/priority"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	wheel "github.com/wheelmq/wheelmq/store/timer"
)

func (s *Service) check() health.Result {
	degraded := func(format string, args ...any) health.Result {
		return health.Result{State: health.Degraded, Reason: fmt.Sprintf(format, args...)}
	}
	if err := s.saver.failure(); errors.Is(err, wheel.ErrBroken) {
		return health.Result{State: health.Down, Reason: "cannot save the timers: " + err.Error(), Restart: true}
	}
	if !s.opts.Enabled {
		switch p := s.Progress(); {
		case p.BehindMs > 0:
			return health.Result{State: health.Down, Reason: fmt.Sprintf(
				"timerWheelEnable is false: %s, the first past due by %d ms",
				plural.Count(p.Pending, "pending timer message"), p.BehindMs)}
		case p.Pending > 0:
			return degraded("timerWheelEnable is false: %s not delivered",
				plural.Count(p.Pending, "pending timer message is|pending timer messages are"))
		}
		return health.Result{State: health.Up}
	}
	if why := s.loop.StallReason(); why != "" {
		return health.Result{State: health.Down,
			Reason: "due timer messages are being withheld " + why + "; remove it to resume delivery"}
	}
	if reason := s.stats.get().problem; reason != "" {
		return degraded("%s", reason)
	}
	if err := s.saver.failure(); err != nil {
		return degraded("cannot save the timer checkpoint; crash recovery will take longer: %v", err)
	}
	if err := s.names.table.Load().rows.Err(); err != nil {
		return degraded("cannot write the timer key table: %v", err)
	}
	if n := s.records.unreadable.Load(); n > 0 {
		return degraded("%s lost",
			plural.Count(n, "pending timer message could not be read and is|pending timer messages could not be read and are"))
	}
	return health.Result{State: health.Up}
}

// problem returns the reason for degraded health, or "".
func (s *Service) problem(now int64) string {
	if reason := s.obstacle(now); reason != "" {
		return reason
	}
	if late := s.behind(now); late > s.opts.OverdueMs {
		if s.waitsForDisk(now) {
			return fmt.Sprintf("timer messages are being delivered %d ms late: %s", late, priority.SlowDisk)
		}
		return fmt.Sprintf("timer messages are being delivered %d ms late", late)
	}
	if reason := s.enqueuer.deferred.retry.Blocked(blockedAfter); reason != "" {
		return fmt.Sprintf("%s for disk space: %s",
			plural.Count(len(s.enqueuer.deferred.units), "long-delay timer message waits|long-delay timer messages wait"), reason)
	}
	if n := s.state.damaged(); n > 0 {
		return fmt.Sprintf("timer files are corrupt: %s missing there; what the commit log still had is restored",
			plural.Count(n, "entry was|entries were"))
	}
	if err := s.stager.obstacle.Load(); err != nil {
		if errors.Is(*err, errStageFull) {
			return priority.NoRoomToStage
		}
		return fmt.Sprintf("timer messages have left the page cache and cannot be staged, so they may be late: %v", *err)
	}
	return s.slaveWarning(now)
}

// obstacle returns the reason why messages cannot be delivered, or "".
func (s *Service) obstacle(now int64) string {
	if err := s.names.failure(); err != nil {
		return "timer messages wait: " + err.Error()
	}
	if reason := s.enqueuer.retry.Blocked(blockedAfter); reason != "" {
		return fmt.Sprintf("cannot enqueue %s: %s", plural.Count(s.enqueuer.lag(), "timer message"), reason)
	}
	if reason := s.delivery.storeRetry.Blocked(blockedAfter); reason != "" {
		return fmt.Sprintf("cannot deliver timer messages, now %d ms late: %s", s.behind(now), reason)
	}
	for _, t := range s.delivery.blocked.order {
		if reason := t.retry.Blocked(blockedAfter); reason != "" {
			return fmt.Sprintf("%s for topic %s, which rejects delivery: %s",
				plural.Count(len(t.entries), "due timer message is waiting|due timer messages are waiting"), t.name, reason)
		}
	}
	for _, tl := range s.state.timelines {
		if tl.readError != "" {
			return "cannot deliver timer messages: " + tl.readError
		}
		if tl.jobError != nil {
			return fmt.Sprintf("cannot sort long-delay timers; retrying: %v", tl.jobError)
		}
	}
	return ""
}

// waitsForDisk reports whether due messages are waiting for a read. Right after a start, they are late because of the downtime.
func (s *Service) waitsForDisk(now int64) bool {
	return now-s.openedAt > s.opts.OverdueMs && slices.ContainsFunc(s.state.timelines[:], func(tl *timeline) bool { return tl.waitsForDisk(tl.now(now)) })
}

const (
	defaultOverdueMs = 2000
	// overdueSeconds bounds the unloaded seconds that pastDue counts.
	overdueSeconds = 3600
)

// Overdue returns the number of overdue messages, how late the first one is, and the reason if known. It waits for
// the lock.
func (s *Service) Overdue() (messages, lateMs int64, why string) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	now := s.clock.NowMillis()
	if lateMs = s.behind(now); lateMs == 0 {
		return 0, 0, ""
	}
	switch {
	case !s.opts.Enabled:
		why = "timerWheelEnable is false"
	case s.loop.StallReason() != "":
		why = "withheld " + s.loop.StallReason()
	default:
		if why = s.obstacle(now); why == "" && s.waitsForDisk(now) {
			why = priority.SlowDisk
		}
	}
	return s.pastDue(now), lateMs, why
}

// behind returns how late the first undelivered message is in ms, or 0. On a standby nothing is late.
func (s *Service) behind(now int64) (late int64) {
	if s.following.Load() {
		return 0
	}
	for _, tl := range s.state.timelines {
		tlNow := tl.now(now)
		if first := min(tl.firstDue(), s.delivery.blocked.firstOf(tl)); first < tlNow {
			late = max(late, tlNow-first)
		}
	}
	return late
}

// pastDue returns the number of overdue entries, including unloaded cancels and blocked messages.
func (s *Service) pastDue(now int64) (n int64) {
	if s.following.Load() {
		return 0
	}
	n = s.delivery.blocked.count()
	for _, tl := range s.state.timelines {
		n += tl.pastDue(tl.now(now))
	}
	return n
}

// firstDue returns the earliest due time, or never. An unloaded second counts by its end.
func (tl *timeline) firstDue() int64 {
	first := never
	for _, b := range tl.loaded {
		first = min(first, b.due())
	}
	if second, ok := tl.next(); ok {
		first = min(first, (second+1)*1000)
	}
	return first
}

func (tl *timeline) pastDue(tlNow int64) (n int64) {
	for _, b := range tl.loaded {
		if b.due() <= tlNow {
			n += int64(b.left)
		}
	}
	at, ok := tl.next()
	for range overdueSeconds {
		if !ok || (at+1)*1000 > tlNow {
			break
		}
		n += tl.wheel.Count(at)
		at, ok = tl.wheel.NextFrom(at + 1)
	}
	return n
}

// Signs returns a counter that grows with every pass and delivery. The watchdog uses it to detect a hung loop.
func (s *Service) Signs() int64 { return s.loop.Passes() + s.delivery.delivered.Load() }

// running reports whether due messages are being delivered.
func (s *Service) running() bool {
	return s.opts.Enabled && s.loop.StallReason() == "" && (s.opts.Hangs == nil || !s.opts.Hangs())
}
