package timer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/timer/repeat"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/author"
	"github.com/wheelmq/wheelmq/internal/model/spread"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

var (
	// ErrPlan means that a change to a named timer is invalid.
	ErrPlan = errors.New("timer: invalid change")
	// ErrPaused means that a message cannot be moved by its ID.
	ErrPaused = fmt.Errorf("%w: it is paused; resume it first", ErrNotPending)

	errUnchanged = errors.New("timer: nothing to change")
)

// Named describes a pending message that was sent with WMQ_TIMER_KEY or WMQ_REPEAT.
type Named struct {
	Topic, Key string
	ID         ID
	DueMs      int64 // of the next run, on the wall clock; 0 while paused, or if a change has ended the series
	PlannedMs  int64 // when the rule planned the next run if it is due at another time, else 0
	SpreadMs   int64 // how much later than planned the runs are; set only with PlannedMs
	Paused     bool
	Rule       string // "" for a single message
	Missed     string // MissedOnce or MissedSkip; "" for a single message
	UntilMs    int64  // 0 means no limit
	Runs       int64  // delivered so far
	Times      int64  // 0 means no limit
	Orphaned   string // why it will be parked instead of delivered, or ""
}

func (s *Service) describe(t *named, wallOffsetMs int64) Named {
	p := &t.plan
	d := Named{ID: t.id, Paused: p.paused(), Rule: p.rule, UntilMs: p.until, Runs: p.run - 1, Times: p.times}
	d.Topic, d.Key = t.split()
	d.Orphaned = s.WhyOrphaned(PendingTimer{CommitLogOffset: t.id.CommitLogOffset}, d.Topic, nil)
	if !d.Paused && !p.cancel {
		d.DueMs = message.Due{Ms: t.dueMs, Wall: t.id.Wall}.OnWall(wallOffsetMs)
		if p.rule != "" && t.dueMs != p.at {
			d.PlannedMs = p.due(p.at).OnWall(wallOffsetMs)
			d.SpreadMs = s.spreadOf(t)
		}
	}
	if p.skip {
		d.Missed = MissedSkip
	} else if p.rule != "" {
		d.Missed = MissedOnce
	}
	return d
}

// NamedChange is a change to a named timer. Nil fields keep their value.
type NamedChange struct {
	Paused  *bool
	Rule    *string // plans the next run anew; "" makes that run the last
	Missed  *string
	DueMs   *int64 // of the next run; an interval counts from it
	UntilMs *int64 // 0 removes the limit
	Times   *int64 // includes the delivered runs; 0 removes the limit
}

func (c *NamedChange) onlyPauses() bool { return *c == NamedChange{Paused: c.Paused} }

// ChangeNamed changes a named timer with one record and returns when that is as durable as a send.
func (s *Service) ChangeNamed(ctx context.Context, topic, key string, c NamedChange) (Named, error) {
	if c.DueMs != nil {
		if _, err := s.DueAt(*c.DueMs); err != nil {
			return Named{}, err
		}
	}
	var changed named
	res, err := s.changes.commit(ctx, key, func(done store.Completion) (res store.PutResult, pending bool, err error) {
		t, err := s.waiting(topic, key)
		if err != nil {
			return res, false, err
		}
		if changed = *t; c.onlyPauses() && (c.Paused == nil || *c.Paused == t.plan.paused()) {
			return res, false, errUnchanged
		}
		var invalid error
		res, pending, err = s.changes.supersede(t.id, done, func(v *message.View) (*message.Record, error) {
			if changed, invalid = s.series.apply(*t, &c, spread.By(v.Properties)); invalid != nil {
				return nil, invalid
			}
			rec, err := s.series.changedRecord(v, t, &changed.plan, changed.dueMs)
			if err == nil {
				author.Mark(rec, author.Request, author.Of(ctx))
				due, _ := message.DueOf(rec.Properties)
				changed.id = ID{Wall: due.Wall, Second: slotOf(due.Ms)}
			}
			return rec, err
		})
		if errors.Is(err, ErrTooLate) || errors.Is(err, ErrNotPending) {
			err = errChanging
		}
		return res, pending, cmp.Or(invalid, err)
	})
	if err == nil {
		changed.id.CommitLogOffset = res.CommitLogOffset
		s.series.logFor(&changed).WithField("paused", changed.plan.paused()).WithField("rule", changed.plan.rule).
			Info("changed a keyed timer")
	} else if !errors.Is(err, errUnchanged) {
		return Named{}, err
	}
	return s.describe(&changed, clock.WallOffsetMillis(s.clock)), nil
}

// EndNamed cancels a named timer with all its runs and returns when that is as durable as a send.
func (s *Service) EndNamed(ctx context.Context, topic, key string) error {
	var t *named
	_, err := s.changes.commit(ctx, key, func(done store.Completion) (res store.PutResult, pending bool, err error) {
		s.names.fetch(topicKey([]byte(topic), []byte(key)))
		s.state.mu.Lock()
		defer s.state.mu.Unlock()
		if t, err = s.series.find(topic, key); err != nil {
			return res, false, err
		}
		cancel := s.series.cancelRecord(t)
		author.Mark(cancel, author.Request, author.Of(ctx))
		if res, pending, err = s.opts.Appender.Put(cancel, appender.FromScheduler, done); err != nil {
			return res, false, fmt.Errorf("timer: end %q: %w", key, err)
		}
		s.withhold(t.id)
		return res, pending, nil
	})
	if err == nil {
		s.series.logFor(t).Info("ended a keyed timer")
	}
	return err
}

// errChanging makes commit try again, with the timer's next record.
var errChanging = fmt.Errorf("%w: the message is being delivered or changed", ErrBusy)

// find returns the waiting record of a name.
func (s *series) find(topic, key string) (*named, error) {
	debug.SetPanicOnFault(true)
	if err := s.changes.enqueueAll(); err != nil {
		return nil, err
	}
	t, err := s.names.pending(topicKey([]byte(topic), []byte(key)))
	if err != nil {
		return nil, err
	}
	if t == nil {
		return nil, fmt.Errorf("%w: topic %q, key %q", ErrNotPending, topic, key)
	}
	if _, changing := s.state.superseding[t.id.CommitLogOffset]; changing || t.phase == phaseContinued {
		return nil, errChanging
	}
	return t, nil
}

// stillWaits reports whether find still returns the record t.
func (s *series) stillWaits(t *named) bool {
	now, _ := s.find(t.split())
	return now.waitsAt(t.id.CommitLogOffset)
}

// apply returns t after a change, with its due time on the clock of its plan. The runs are spreadMs later than planned.
func (s *series) apply(t named, c *NamedChange, spreadMs int64) (named, error) {
	p := &t.plan
	wasPaused := p.paused()
	paused := *cmp.Or(c.Paused, &wasPaused)
	before := t
	t.dueMs, p.held = t.nextRun(s.clock, p.wall).dueMs, 0
	if err := s.replan(&t, &before, c, spreadMs); err != nil {
		return t, fmt.Errorf("%w: %w", ErrPlan, err)
	}
	switch now := s.now(p.wall); {
	case paused:
		p.held = t.dueMs
	case wasPaused && p.skip && t.dueMs < now && c.DueMs == nil && c.Rule == nil:
		more, err := p.advance(s.clock, now-spreadMs-1)
		t.dueMs, p.cancel = p.at+spreadMs, !more
		return t, err
	default:
		t.dueMs = max(t.dueMs, now)
	}
	return t, nil
}

// replan applies all of a change but Paused.
func (s *series) replan(t, before *named, c *NamedChange, spreadMs int64) error {
	if c.onlyPauses() {
		return nil // a step of the wall clock may have moved the planned run past the end, which must not forbid a pause
	}
	p := &t.plan
	if c.Rule != nil && *c.Rule == "" {
		p.rule = ""
		p.times = 0
		p.until = 0
		p.skip = false
	} else if c.Rule != nil {
		rule, err := repeat.Parse(*c.Rule)
		if err != nil {
			return err
		}
		if note := rule.Disagreement(); note != "" {
			s.logFor(t).WithField("rule", rule.String()).Warn(note)
		}
		p.wall = rule.Calendar() && hasWallClock(s.clock)
		if err := p.start(rule, 0, s.now(p.wall)); err != nil {
			return err
		}
		t.dueMs = p.at + spreadMs
		if rule.Means(before.plan.rule) {
			if dueMs, owed := p.takeOwed(rule, before.nextRun(s.clock, p.wall), spreadMs, s.now(p.wall)); owed {
				t.dueMs, p.served = dueMs, before.plan.served
			}
		}
	}
	if c.DueMs != nil {
		p.served = false
		p.wall = hasWallClock(s.clock)
		p.at = max(*c.DueMs, s.now(p.wall))
		t.dueMs = p.at
	}
	if c.Missed != nil {
		if err := p.setMissed(*c.Missed); err != nil {
			return err
		}
	}
	p.until, p.times = *cmp.Or(c.UntilMs, &p.until), *cmp.Or(c.Times, &p.times)
	return p.check(s.clock)
}
