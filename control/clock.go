package control

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/virtualtime"
	"github.com/wheelmq/wheelmq/internal/base/compat"
)

// Clock returns the state of the message clock.
func (c *Control) Clock() (ClockState, error) {
	return onBroker(c, func(b *broker.Broker) (ClockState, error) {
		next, pending := b.Due()
		state := ClockState{Virtual: b.VirtualTime() != nil, NowMs: b.NowMillis(), Pending: pending, AutoSkip: c.autoSkip.Load()}
		if next != math.MaxInt64 {
			state.NextDueMs = next
		}
		return state, nil
	})
}

// Advance turns the clock by d. When it returns, everything that became due is in its topic and
// can be pulled, in due order. Before each step and at the end it waits for the commits and check responses of producers, and
// for push consumers to finish their messages. Moved.Warning names the clients that did not respond in time. A deadline of
// ctx shortens those waits. With WHEELMQ_COMPAT=0.3.0, only an advance by 0 waits.
func (c *Control) Advance(ctx context.Context, d time.Duration) (Moved, error) {
	if c.release == compat.V030 && d != 0 {
		return c.AdvanceWithoutWaiting(ctx, d)
	}
	return c.turn(func(e *virtualtime.Engine) (virtualtime.Moved, error) { return e.AdvanceWithClients(ctx, d) })
}

// AdvanceWithoutWaiting is Advance as if all clients hung for that long.
func (c *Control) AdvanceWithoutWaiting(ctx context.Context, d time.Duration) (Moved, error) {
	return c.turn(func(e *virtualtime.Engine) (virtualtime.Moved, error) { return e.Advance(ctx, d) })
}

// AdvanceToNext turns the clock to the next due instant. With nothing pending the error wraps
// ErrNothingPending.
func (c *Control) AdvanceToNext(ctx context.Context) (Moved, error) {
	return c.turn(func(e *virtualtime.Engine) (virtualtime.Moved, error) { return e.AdvanceToNext(ctx) })
}

// AdvanceToNextWithin is AdvanceToNext, but fails with ErrLimit without moving if the next due time is more than limit away.
func (c *Control) AdvanceToNextWithin(ctx context.Context, limit time.Duration) (Moved, error) {
	return c.turn(func(e *virtualtime.Engine) (virtualtime.Moved, error) { return e.AdvanceToNextWithin(ctx, limit) })
}

// AdvanceUntil advances the clock from one due time to the next until cond holds, by at most limit. Before each step
// it waits for clients to finish their messages. cond runs on the caller's goroutine. The error wraps ErrLimit or
// ErrBusy.
func (c *Control) AdvanceUntil(ctx context.Context, cond func() (bool, error), limit time.Duration) (Moved, error) {
	return c.turn(func(e *virtualtime.Engine) (virtualtime.Moved, error) { return e.AdvanceUntil(ctx, cond, limit) })
}

func (c *Control) turn(step func(*virtualtime.Engine) (virtualtime.Moved, error)) (Moved, error) {
	e, err := c.engine()
	if err != nil {
		return Moved{}, err
	}
	m, err := step(e)
	if errors.Is(err, virtualtime.ErrNegative) {
		err = fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if errors.Is(err, virtualtime.ErrHeldBack) {
		err = fmt.Errorf("%w: %w", ErrRefused, err)
	}
	if errors.Is(err, virtualtime.ErrClosed) {
		err = fmt.Errorf("%w: it was stopped or restarted while its clock was being advanced", ErrDown)
	}
	return Moved{FromMs: m.From, NowMs: m.Now, Steps: m.Steps, Delivered: m.Delivered, Warning: m.Warning}, err
}

// engine returns the running broker's virtual time engine.
func (c *Control) engine() (*virtualtime.Engine, error) {
	return onBroker(c, func(b *broker.Broker) (*virtualtime.Engine, error) {
		if e := b.VirtualTime(); e != nil {
			return e, nil
		}
		return nil, ErrRealClock
	})
}

// SetAutoSkip sets whether the clock jumps to the next due time whenever clients are idle. It survives restarts.
func (c *Control) SetAutoSkip(on bool) error {
	e, err := c.engine()
	if err != nil {
		return err
	}
	c.autoSkip.Store(on)
	e.SetAutoSkip(on)
	return nil
}

// Forget turns auto-skip off.
func (c *Control) Forget() { c.autoSkip.Store(false) }

// Began must be called after each start of the server.
func (c *Control) Began(b *broker.Broker) {
	if e := b.VirtualTime(); e != nil {
		e.SetAutoSkip(c.autoSkip.Load())
	}
}

// Consumed returns how many messages a group has consumed successfully since the server's start or Clear. It asks the
// clients, because they commit only every few seconds.
func (c *Control) Consumed(ctx context.Context, group string) (int64, error) {
	return onBroker(c, func(b *broker.Broker) (int64, error) {
		if !b.KnowsGroup(group) {
			return 0, fmt.Errorf("group %q: %w", group, ErrNotFound)
		}
		tracker := b.InFlight()
		if tracker == nil {
			return 0, fmt.Errorf("%w: this server is not a test server", ErrInvalid)
		}
		return tracker.Consumed(ctx, group)
	})
}

// askLimit bounds the real time that clients may take to report their unfinished messages.
const askLimit = 10 * time.Second

// Holds reports whether a condition holds now.
func (c *Control) Holds(until Until) (bool, error) {
	ctx, cancel := context.WithTimeout(context.Background(), askLimit)
	defer cancel()
	if until.Topic != "" && !c.hasStored(until.Topic, max(1, until.Messages)) {
		return false, nil
	}
	if until.Group != "" {
		n, err := c.Consumed(ctx, until.Group)
		if errors.Is(err, ErrNotFound) {
			return false, nil // no consumer has connected yet
		}
		if err != nil || n < max(1, until.Consumed) {
			return false, err
		}
	}
	if until.Idle {
		return c.idle(ctx)
	}
	return true, nil
}

// idle reports whether no message, retry or first check of a transaction is pending, and clients have finished their messages.
func (c *Control) idle(ctx context.Context) (bool, error) {
	return onBroker(c, func(b *broker.Broker) (bool, error) {
		if _, pending := b.Due(); pending > 0 {
			return false, nil
		}
		tracker := b.InFlight()
		if tracker == nil {
			return true, nil
		}
		work, err := tracker.Busy(ctx)
		if err != nil || len(work) > 0 {
			return false, err
		}
		// The last listener may have asked for a retry.
		_, err = b.Settle(ctx)
		_, pending := b.Due()
		return err == nil && pending == 0 && !c.checksPending(b) && !tracker.RetriesPending(), err
	})
}

// checksPending leaves out the transactions that a check has found undecided. The test may be about to decide them, and further
// checks would end with a discard.
func (c *Control) checksPending(b *broker.Broker) bool {
	switch c.release {
	case compat.V030:
		return false
	case compat.V040:
		return b.ChecksPending()
	default:
		return b.FirstChecksPending()
	}
}
