package inflight

import (
	"context"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// Nudges back off from firstNudgeMs to lastNudgeMs. Most handlers take about a millisecond.
const (
	firstNudgeMs = 1
	lastNudgeMs  = 20
	// answerMs is how long to wait for the pull after a nudge. A later pull counts in the next round.
	answerMs = 20
)

// pace is the nudge backoff of a place.
type pace struct {
	at   int64 // next nudge, ms on the wire clock
	wait int64 // the pause after that
	done int64 // committed offset at the last nudge
	next int64 // delivered offset at the last nudge
}

// due reports whether to nudge now, and plans the next nudge. Progress resets the backoff.
func (p *pace) due(now, done, next int64) bool {
	if done != p.done || next != p.next {
		p.at = now
		p.wait = firstNudgeMs
		p.done = done
		p.next = next
	}
	if now < p.at {
		return false
	}
	p.at, p.wait = now+p.wait, min(2*p.wait, lastNudgeMs)
	return true
}

// nudge ends the long polls of lagging clients and waits briefly for their next pulls.
func (t *Tracker) nudge(ctx context.Context, work []Work) {
	now := t.opts.WireClock.NowMillis()
	before := make(map[Place]int64)
	for _, w := range work {
		if w.broadcast || w.Popped > 0 || before[w.Place] > 0 {
			continue
		}
		t.mu.Lock()
		p := t.places[w.Place]
		due := p != nil && p.nudge.due(now, w.Done, p.next)
		asks := int64(0)
		if due {
			asks = p.asks
		}
		t.mu.Unlock()
		if due && t.opts.Polls.Nudge(w.Topic, w.QueueID, w.Group) > 0 {
			before[w.Place] = asks
		}
	}
	if len(before) > 0 {
		t.await(ctx, now+answerMs, func() bool { return t.allAsked(before) })
	}
}

// allAsked reports whether every place has seen more pulls than before.
func (t *Tracker) allAsked(before map[Place]int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for at, asks := range before {
		if p := t.places[at]; p != nil && p.asks == asks {
			return false
		}
	}
	return true
}

// await waits until holds returns true or the wire clock reaches until.
func (t *Tracker) await(ctx context.Context, until int64, holds func() bool) {
	wire := t.opts.WireClock
	for now := wire.NowMillis(); !holds() && now < until && ctx.Err() == nil; now = wire.NowMillis() {
		tasks.Wait(ctx, wire, now+1, t.pulls)
	}
}
