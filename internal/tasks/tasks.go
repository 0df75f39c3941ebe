// Package tasks runs the goroutines of the services that talk to other broker groups, and ends them together.
package tasks

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/pagefault"
	"github.com/wheelmq/wheelmq/remoting"
)

const (
	// maxBytes bounds the requests in progress. Each counts as at least minBytes.
	maxBytes = 64 << 20
	minBytes = 8 << 10
)

// ErrStopping is the answer to a request that arrives after Close.
var ErrStopping = &remoting.Error{Code: remoting.ServiceNotAvailable, Remark: "the broker is stopping"}

var errBusy = &remoting.Error{Code: remoting.ServiceNotAvailable, Remark: "too many requests wait for the disk or for other broker groups"}

// A Group is safe for concurrent use.
type Group struct {
	Clock clock.Clock // the wire clock

	ctx      context.Context
	cancel   context.CancelFunc
	running  sync.WaitGroup
	inFlight atomic.Int64 // bytes

	mu    sync.Mutex               // orders Go and Close, and guards turns
	turns map[string]chan struct{} // closed when the last request of an order has its answer
}

// New returns an empty Group.
func New(wire clock.Clock) *Group {
	g := &Group{Clock: wire, turns: make(map[string]chan struct{})}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	return g
}

// Go starts run and reports true, unless the group is closed.
func (g *Group) Go(run func(ctx context.Context)) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx.Err() != nil {
		return false
	}
	g.running.Go(func() { pagefault.Contain(func() { run(g.ctx) }) })
	return true
}

// Close ends all goroutines.
func (g *Group) Close() error {
	g.mu.Lock()
	g.cancel()
	g.mu.Unlock()
	g.running.Wait()
	return nil
}

// Answer defers an exchange and lets serve fill its reply off the event loop. Requests with the same order, unless
// that is "", are served one after the other.
func (g *Group) Answer(ex *remoting.Exchange, order string, serve func(context.Context, *remoting.Reply) error) error {
	size := int64(max(len(ex.Req.Body), minBytes))
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.ctx.Err() != nil:
		return ErrStopping
	case g.inFlight.Load()+size > maxBytes:
		return errBusy
	}
	g.inFlight.Add(size)
	pending := ex.Defer()
	previous, done := g.turns[order], make(chan struct{})
	if order != "" {
		g.turns[order] = done
	}
	g.running.Go(func() {
		defer g.inFlight.Add(-size)
		defer g.passTurn(order, done)
		if previous != nil {
			<-previous
		}
		if err := pagefault.Try(func() error { return serve(g.ctx, &pending.Reply) }); err != nil {
			pending.Reply.Fail(err)
		}
		pending.Send()
	})
	return nil
}

func (g *Group) passTurn(order string, done chan struct{}) {
	close(done)
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.turns[order] == done {
		delete(g.turns, order)
	}
}

// Idle reports whether no request is in progress.
func (g *Group) Idle() bool { return g.inFlight.Load() == 0 }

// Crowded reports whether so many requests are in progress that only those should join which must.
func (g *Group) Crowded() bool { return g.inFlight.Load() > maxBytes/4 }

// Waiting reports whether a request with that order is in progress.
func (g *Group) Waiting(order string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.turns[order] != nil
}

// Sleep waits for ms, or returns the error of ctx.
func (g *Group) Sleep(ctx context.Context, ms int64) error { return Sleep(ctx, g.Clock, ms) }

// Sleep waits for ms on a clock, or returns the error of ctx.
func Sleep(ctx context.Context, c clock.Clock, ms int64) error {
	timer := c.NewTimer()
	defer timer.Disarm()
	timer.Arm(c.NowMillis() + ms)
	select {
	case <-timer.C():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// A Loop repeats a step for as long as that has work.
type Loop struct {
	group *Group
	step  func(context.Context) (pauseMs int64)
	wake  chan struct{}
}

// Idle is the pause of a step that waits for Wake.
const Idle int64 = -1

// NewLoop returns a loop that runs once it is started.
func (g *Group) NewLoop(step func(context.Context) (pauseMs int64)) *Loop {
	return &Loop{group: g, step: step, wake: make(chan struct{}, 1)}
}

// Start runs the first step at once.
func (l *Loop) Start() { l.group.Go(l.run) }

// Wake ends the current or the next pause.
func (l *Loop) Wake() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *Loop) run(ctx context.Context) {
	timer := l.group.Clock.NewTimer()
	defer timer.Disarm()
	for ctx.Err() == nil {
		if pause := l.step(ctx); pause != Idle {
			timer.Arm(l.group.Clock.NowMillis() + pause)
		}
		select {
		case <-timer.C():
		case <-l.wake:
			timer.Disarm()
		case <-ctx.Done():
		}
	}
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
