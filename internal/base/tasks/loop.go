package tasks

import (
	"context"

	"github.com/wheelmq/wheelmq/clock"
)

// Repeat calls step at once, and again at the instant that step returns or when wake delivers, until ctx ends. The
// instant may be clock.Never, and wake may be nil.
func Repeat(ctx context.Context, c clock.Clock, wake <-chan struct{}, step func() (nextMs int64)) {
	timer := c.NewTimer()
	for ctx.Err() == nil {
		wait(ctx, timer, step(), wake)
	}
}

// Repeat runs the function Repeat on a goroutine of the group.
func (g *Group) Repeat(wake <-chan struct{}, step func() (nextMs int64)) {
	g.Go(func(ctx context.Context) { Repeat(ctx, g.Clock, wake, step) })
}

// Every calls step after each pause, on a goroutine of the group.
func (g *Group) Every(pauseMs int64, step func()) {
	g.Go(func(ctx context.Context) {
		for g.Sleep(ctx, pauseMs) == nil {
			step()
		}
	})
}

// A Loop repeats a step that returns the pause before the next step. Wake ends the pause.
type Loop struct {
	Signal
	group *Group
	step  func(context.Context) (pauseMs int64)
}

// Idle is the pause of a step that waits for Wake.
const Idle int64 = -1

// NewLoop returns a loop that runs once it is started.
func (g *Group) NewLoop(step func(context.Context) (pauseMs int64)) *Loop {
	return &Loop{Signal: NewSignal(), group: g, step: step}
}

// Start runs the first step at once.
func (l *Loop) Start() {
	l.group.Repeat(l.Signal, func() (nextMs int64) {
		pauseMs := l.step(l.group.ctx)
		if pauseMs == Idle {
			return clock.Never
		}
		return l.group.Clock.NowMillis() + pauseMs
	})
}
