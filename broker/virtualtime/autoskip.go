package virtualtime

import (
	"context"
	"errors"
	"math"

	"github.com/wheelmq/wheelmq/clock"
)

// saveIntervalMs is how often auto-skip saves the clock, in real time.
const saveIntervalMs = 100

// SetAutoSkip turns auto-skip on or off. With it the clock jumps to the next due time whenever consumers are idle.
func (e *Engine) SetAutoSkip(on bool) {
	e.autoSkip.Store(on)
	e.Kick()
}

// AutoSkip reports whether auto-skip is on.
func (e *Engine) AutoSkip() bool { return e.autoSkip.Load() }

// skipAll jumps while auto-skip is on and a message is pending.
func (e *Engine) skipAll() (nextMs int64) {
	for ctx := e.tasks.Context(); ctx.Err() == nil && e.autoSkip.Load(); {
		pending, err := e.skipOnce(ctx)
		if err != nil && ctx.Err() == nil {
			e.opts.Log.WithError(err).Warn("auto-skip cannot advance the virtual clock")
		}
		if !pending {
			break
		}
	}
	return clock.Never
}

// skipOnce waits for idle consumers and jumps to the next due time. It reports whether anything is still pending. It
// blocks other callers only during the jump.
func (e *Engine) skipOnce(ctx context.Context) (pending bool, err error) {
	if next, err := e.settle(ctx); err != nil || next == math.MaxInt64 {
		return false, err
	}
	off, err := e.awaitIdle(ctx, func() (bool, error) { return !e.autoSkip.Load(), nil })
	if off || err != nil {
		return !off, err
	}
	ctx, end, err := e.begin(ctx)
	if err != nil {
		return false, err
	}
	defer end()
	next, err := e.settle(ctx)
	if err != nil || next == math.MaxInt64 {
		return false, err
	}
	if work, err := e.opts.InFlight.Busy(ctx); err != nil || len(work) > 0 {
		return true, err
	}
	// The test runs concurrently, so the jump needs a due time that held both before and after the clients were idle.
	if again, err := e.settle(ctx); err != nil || again != next || !e.autoSkip.Load() {
		return err == nil, err
	}
	var m Moved
	next, err = e.goTo(ctx, next, &m)
	pending = err == nil && next < math.MaxInt64
	// Jumps may be 0.1 ms apart, too frequent for a disk sync each.
	if now := e.opts.WireClock.NowMillis(); !pending || now >= e.saveAt {
		e.saveAt = now + saveIntervalMs
		err = errors.Join(err, e.save())
	}
	return pending, err
}
