package tasks

import (
	"context"
	"time"

	"github.com/wheelmq/wheelmq/clock"
)

// A Signal wakes one goroutine. Several calls of Wake before a wait count as one.
type Signal chan struct{}

// NewSignal returns a Signal that nobody has woken.
func NewSignal() Signal { return make(Signal, 1) }

// Wake ends the current or the next wait. Wake never blocks.
func (s Signal) Wake() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Await waits for Wake, and reports false if stop closes first.
func (s Signal) Await(stop <-chan struct{}) bool {
	select {
	case <-s:
		return true
	case <-stop:
		return false
	}
}

// Stopped reports whether stop is closed.
func Stopped(stop <-chan struct{}) bool {
	select {
	case <-stop:
		return true
	default:
		return false
	}
}

// Wait reports whether the clock has reached untilMs before ctx has ended or early has delivered. untilMs may be
// clock.Never, and early may be nil.
func Wait(ctx context.Context, c clock.Clock, untilMs int64, early <-chan struct{}) (reached bool) {
	return wait(ctx, c.NewTimer(), untilMs, early)
}

func wait(ctx context.Context, timer clock.Timer, untilMs int64, early <-chan struct{}) (reached bool) {
	clock.Rearm(timer, untilMs)
	defer timer.Disarm()
	select {
	case <-timer.C():
		return true
	case <-early:
	case <-ctx.Done():
	}
	return false
}

// Sleep waits for ms on a clock, or returns the error of ctx.
func Sleep(ctx context.Context, c clock.Clock, ms int64) error {
	Wait(ctx, c, c.NowMillis()+ms, nil)
	return ctx.Err()
}

// Sleep waits for ms on the group's clock, or returns the error of ctx.
func (g *Group) Sleep(ctx context.Context, ms int64) error { return Sleep(ctx, g.Clock, ms) }

// Pause waits in the machine's time, for code that has no injected clock, and reports whether ctx has lasted.
func Pause(ctx context.Context, d time.Duration) bool { return PauseOr(ctx, d, nil) }

// PauseOr is Pause, and also ends when early delivers.
func PauseOr(ctx context.Context, d time.Duration, early <-chan struct{}) bool {
	select {
	case <-time.After(d):
	case <-early:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// A Lock is a mutex that a caller can stop waiting for.
type Lock chan struct{}

// NewLock returns an open Lock.
func NewLock() Lock { return make(Lock, 1) }

// Lock takes the lock, or returns the error of ctx.
func (l Lock) Lock(ctx context.Context) error {
	select {
	case l <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Unlock releases the lock.
func (l Lock) Unlock() { <-l }
