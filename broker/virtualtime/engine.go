package virtualtime

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/inflight"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// Errors of an Engine.
var (
	// ErrNegative is wrapped for a negative duration.
	ErrNegative = errors.New("virtualtime: the clock cannot go backwards")
	// ErrNothingPending is wrapped when there is no next due time.
	ErrNothingPending = errors.New("virtualtime: nothing is pending")
	// ErrLimit is wrapped when the time limit is reached before the condition holds.
	ErrLimit = errors.New("virtualtime: the condition was not met within the limit")
	// ErrBusy is wrapped when deliveries or consumers do not finish within the real-time limit.
	ErrBusy = errors.New("virtualtime: timed out")
	// ErrHeldBack is wrapped when the store has no room for due messages.
	ErrHeldBack = errors.New("virtualtime: due messages are held back")
	// ErrClosed is returned after Close.
	ErrClosed = errors.New("virtualtime: closed")
)

// waitTimeout is how long an Engine waits without progress. Disconnected clients return within 30 s.
const waitTimeout = 45 * time.Second

// Condition ends AdvanceUntil when it returns true.
type Condition func() (bool, error)

// Options configure an Engine.
type Options struct {
	Clock     *clock.Virtual
	WireClock clock.Clock // real time
	// Settle waits until all due messages are delivered and returns the next due time in ms, or math.MaxInt64.
	Settle func(ctx context.Context) (next int64, err error)
	// Expire removes what is too old, and may be nil. An expiry is no due time, so the clock does not stop at one.
	Expire func()
	// Delivered counts the messages that came due since the start.
	Delivered func() int64
	// HeldBack returns why due messages cannot be stored, or "". It may be nil.
	HeldBack func() string
	// Save persists the clock.
	Save     func() error
	InFlight *inflight.Tracker
	Log      logrus.FieldLogger
}

// Moved describes one advance of the clock.
type Moved struct {
	From, Now int64  // ms since the Unix epoch
	Steps     int    // due times visited
	Delivered int64  // messages that came due
	Warning   string // names the clients that the clock stopped waiting for
}

// Engine advances a virtual clock. Concurrent calls run one after another.
type Engine struct {
	opts Options
	turn chan struct{} // holds a token while no call is advancing the clock

	autoSkip atomic.Bool
	saveAt   int64        // next save by auto-skip; wire clock, ms
	kick     tasks.Signal // see Kick
	tasks    *tasks.Group
}

// New returns an Engine with auto-skip off.
func New(opts Options) *Engine {
	e := &Engine{opts: opts, turn: make(chan struct{}, 1), kick: tasks.NewSignal(), tasks: tasks.New(opts.WireClock)}
	e.turn <- struct{}{}
	return e
}

// Start starts the auto-skip goroutine.
func (e *Engine) Start() { e.tasks.Repeat(e.kick, e.skipAll) }

// Close fails running calls with ErrClosed.
func (e *Engine) Close() error { return e.tasks.Close() }

// Now returns the virtual time in Unix ms.
func (e *Engine) Now() int64 { return e.opts.Clock.NowMillis() }

// Kick signals that a message may have become pending or a client idle. It never blocks.
func (e *Engine) Kick() { e.kick.Wake() }

// begin acquires the clock. Close also cancels the returned context.
func (e *Engine) begin(ctx context.Context) (_ context.Context, end func(), err error) {
	select {
	case <-e.turn:
	case <-e.tasks.Context().Done():
		return nil, nil, ErrClosed
	case <-ctx.Done():
		return nil, nil, fmt.Errorf("%w: another call is advancing the clock: %w", ErrBusy, ctx.Err())
	}
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(e.tasks.Context(), cancel)
	return ctx, func() {
		stop()
		cancel()
		e.turn <- struct{}{}
	}, nil
}

// Advance moves the clock by d, in whole milliseconds. On return every message that became due is in its topic, in
// due order. It does not wait for clients.
func (e *Engine) Advance(ctx context.Context, d time.Duration) (m Moved, err error) {
	return e.advance(ctx, d, func(_ context.Context, next int64) (int64, error) { return next, nil })
}

// AdvanceWithClients is Advance, but lets clients finish their work before each step and at the end. It leaves a consumer group
// behind that makes no progress, and names it in Moved.Warning. The last quarter of the time until the deadline of ctx is
// reserved for moving the clock.
func (e *Engine) AdvanceWithClients(ctx context.Context, d time.Duration) (Moved, error) {
	stalled := make(map[string]bool)
	reserved := e.timeLeft(ctx) / 4
	return e.advance(ctx, d, func(ctx context.Context, _ int64) (int64, error) {
		left := e.timeLeft(ctx)
		// One wait takes at most half, so that a blocked client leaves time for the others.
		if err := e.awaitResponsive(ctx, min(left/2, left-reserved, waitTimeout), stalled); err != nil {
			return 0, err
		}
		return e.settle(ctx)
	})
}

// timeLeft returns the real time until the deadline of ctx.
func (e *Engine) timeLeft(ctx context.Context) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return math.MaxInt64
	}
	return deadline.Sub(time.UnixMilli(e.opts.WireClock.NowMillis()))
}

// advance calls pause whenever the due messages are delivered. pause may change the next due time.
func (e *Engine) advance(
	ctx context.Context, d time.Duration, pause func(ctx context.Context, next int64) (int64, error),
) (m Moved, err error) {
	if d < 0 {
		return m, fmt.Errorf("%w: %v", ErrNegative, d)
	}
	ctx, end, err := e.begin(ctx)
	if err != nil {
		return m, err
	}
	defer end()
	defer e.track(&m, &err)()
	target := e.after(d)
	next, err := e.settle(ctx)
	for err == nil {
		next, err = pause(ctx, next)
		switch {
		case err != nil:
		case next <= target:
			next, err = e.goTo(ctx, next, &m)
		case e.Now() < target:
			e.opts.Clock.Set(target)
			// A message sent meanwhile with a short delay may be due too.
			next, err = e.settle(ctx)
		default:
			return m, nil
		}
	}
	return m, err
}

// AdvanceToNext waits for idle consumers, whose retries may be due first, and jumps to the next due time. It returns
// ErrNothingPending if there is none.
func (e *Engine) AdvanceToNext(ctx context.Context) (m Moved, err error) {
	return e.AdvanceToNextWithin(ctx, math.MaxInt64)
}

// AdvanceToNextWithin is AdvanceToNext, but fails with ErrLimit without moving if the next due time is more than limit away.
func (e *Engine) AdvanceToNextWithin(ctx context.Context, limit time.Duration) (m Moved, err error) {
	if limit < 0 {
		return m, fmt.Errorf("%w: %v", ErrNegative, limit)
	}
	ctx, end, err := e.begin(ctx)
	if err != nil {
		return m, err
	}
	defer end()
	defer e.track(&m, &err)()
	if _, err := e.settle(ctx); err != nil {
		return m, err
	}
	if _, err := e.awaitIdle(ctx, never); err != nil {
		return m, err
	}
	next, err := e.settle(ctx)
	switch {
	case err != nil:
		return m, err
	case next == math.MaxInt64:
		return m, ErrNothingPending
	case next > e.after(limit):
		return m, beyondLimit(next)
	}
	_, err = e.goTo(ctx, next, &m)
	return m, err
}

// AdvanceUntil jumps from one due time to the next until cond holds, at most by limit, and waits for idle consumers
// before each jump. With nothing pending it waits for clients to act; if none does, the error wraps ErrLimit and
// ErrNothingPending.
func (e *Engine) AdvanceUntil(ctx context.Context, cond Condition, limit time.Duration) (m Moved, err error) {
	if limit < 0 {
		return m, fmt.Errorf("%w: %v", ErrNegative, limit)
	}
	ctx, end, err := e.begin(ctx)
	if err != nil {
		return m, err
	}
	defer end()
	defer e.track(&m, &err)()
	last := e.after(limit)
	if _, err := e.settle(ctx); err != nil {
		return m, err
	}
	for {
		if holds, err := e.awaitIdle(ctx, cond); holds || err != nil {
			return m, err
		}
		next, err := e.settle(ctx)
		if err == nil && next == math.MaxInt64 {
			var holds bool
			if holds, next, err = e.awaitPending(ctx, cond); holds {
				return m, nil
			}
			if err == nil {
				continue // the client that has acted may not have finished
			}
		}
		if err != nil {
			return m, err
		}
		if next > last {
			return m, beyondLimit(next)
		}
		if _, err := e.goTo(ctx, next, &m); err != nil {
			return m, err
		}
	}
}

func beyondLimit(next int64) error {
	return fmt.Errorf("%w: the next message is due at %s", ErrLimit, formatMillis(next))
}

// after returns now+d in ms without overflow.
func (e *Engine) after(d time.Duration) int64 {
	now := e.opts.Clock.NowMillis()
	return now + min(d.Milliseconds(), math.MaxInt64-1-now)
}

// track returns a function that fills in m and saves the clock at the end of a call.
func (e *Engine) track(m *Moved, err *error) func() {
	m.From = e.opts.Clock.NowMillis()
	before := e.opts.Delivered()
	return func() {
		m.Now, m.Delivered = e.opts.Clock.NowMillis(), e.opts.Delivered()-before
		if silent := e.opts.InFlight.TakeSilent(); len(silent) > 0 {
			m.Warning = "the clock stopped waiting for clients: " + strings.Join(silent, "; ")
			if *err != nil {
				*err = fmt.Errorf("%w; %s", *err, m.Warning)
			}
		}
		if e.opts.HeldBack != nil && *err == nil {
			if why := e.opts.HeldBack(); why != "" {
				*err = fmt.Errorf("%w, because %s", ErrHeldBack, why)
			}
		}
		if m.Now == m.From {
			return
		}
		*err = errors.Join(*err, e.save())
	}
}

func (e *Engine) save() error {
	if err := e.opts.Save(); err != nil {
		return fmt.Errorf("virtualtime: cannot save the clock: %w", err)
	}
	return nil
}

// goTo sets the clock, settles, and returns the next due time.
func (e *Engine) goTo(ctx context.Context, at int64, m *Moved) (next int64, err error) {
	if e.opts.Expire != nil {
		e.opts.Clock.Set(at - 1) // what expires on the way must be gone before the deliveries begin
		e.opts.Expire()
	}
	e.opts.Clock.Set(at)
	m.Steps++
	return e.settle(ctx)
}

// settle calls Options.Settle with waitTimeout as the timeout.
func (e *Engine) settle(ctx context.Context) (next int64, err error) {
	bounded, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	if next, err = e.opts.Settle(bounded); err != nil {
		return next, e.waitError(ctx, fmt.Errorf("due messages are not being delivered: %w", err))
	}
	return next, nil
}

// waitError wraps the cause of an abandoned wait.
func (e *Engine) waitError(ctx context.Context, why error) error {
	if e.tasks.Context().Err() != nil {
		return ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("%w: %w: %w", ErrBusy, why, err)
	}
	return fmt.Errorf("%w: %w", ErrBusy, why)
}

func formatMillis(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano) }
