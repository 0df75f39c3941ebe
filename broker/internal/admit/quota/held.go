package quota

import (
	"context"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
)

// maxHeld bounds the memory of held answers, at about 400 bytes each. Further answers are sent at once.
const maxHeld = 1 << 16

// heldAnswers sends answers after their delay, on the wire clock.
type heldAnswers struct {
	tasks *tasks.Group
	loop  *tasks.Loop
	after func(time.Duration, func()) // h.add, bound once

	mu     sync.Mutex         // guards the fields below
	byMs   map[int64][]func() // at most maxHoldMs entries
	count  int
	wakeAt int64 // of the loop; 0 if it is idle
	closed bool
}

func newHeldAnswers(running *tasks.Group) *heldAnswers {
	h := &heldAnswers{tasks: running, byMs: make(map[int64][]func())}
	h.loop, h.after = running.NewLoop(h.release), h.add
	return h
}

// hold delays the answer to a request that has not been deferred yet.
func (h *heldAnswers) hold(ex *remoting.Exchange, ms int64) {
	if ms == 0 || ex.Req.IsOneway() {
		return
	}
	plan := ex.Plan()
	plan.Delay = time.Duration(ms) * time.Millisecond
	plan.After, plan.Awaited = h.after, true
}

func (h *heldAnswers) add(delay time.Duration, send func()) {
	at := h.tasks.Clock.NowMillis() + delay.Milliseconds()
	h.mu.Lock()
	if h.closed || h.count == maxHeld {
		h.mu.Unlock()
		send()
		return
	}
	defer h.mu.Unlock()
	h.byMs[at] = append(h.byMs[at], send)
	h.count++
	if h.wakeAt == 0 || at < h.wakeAt {
		h.wakeAt = at
		h.loop.Wake()
	}
}

func (h *heldAnswers) release(context.Context) (pauseMs int64) {
	now := h.tasks.Clock.NowMillis()
	due, next := h.take(now)
	for _, send := range due {
		send()
	}
	if next == 0 {
		return tasks.Idle
	}
	return next - now
}

// take removes the answers that are due, and returns the time of the next, or 0.
func (h *heldAnswers) take(now int64) (due []func(), next int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for at, sends := range h.byMs {
		switch {
		case at <= now || h.closed:
			due = append(due, sends...)
			delete(h.byMs, at)
		case next == 0 || at < next:
			next = at
		}
	}
	h.count -= len(due)
	h.wakeAt = next
	return due, next
}

func (h *heldAnswers) close() {
	h.mu.Lock()
	h.closed = true
	h.mu.Unlock()
	h.release(context.Background())
}
