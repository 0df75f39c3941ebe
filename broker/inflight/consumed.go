package inflight

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// Consumed counts the messages that a group has finished without sending them back, or has acknowledged, since the
// Tracker was created. A redelivery counts as a new message. Online clients are nudged, so they need not commit
// first. In each queue, only messages before the first unfinished one count.
func (t *Tracker) Consumed(ctx context.Context, group string) (int64, error) {
	t.refresh(ctx, group)
	if err := ctx.Err(); err != nil {
		return 0, fmt.Errorf("inflight: %w", err)
	}
	online := t.opts.Clients.Group([]byte(group))
	broadcast := online != nil && online.Broadcast()
	// Progress is read before send-backs, so a concurrent change can only make the count too low.
	var total int64
	for at, g := range t.progress(group) {
		if broadcast {
			total += g.broadcast
		} else {
			total += g.consumed(t.committed(at))
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return max(0, total+t.ackedBy(group)-t.sentBack[group]), nil
}

// refresh updates a group's progress from its clients.
func (t *Tracker) refresh(ctx context.Context, group string) {
	work := slices.DeleteFunc(t.unfinished(), func(w Work) bool { return w.Group != group })
	t.nudge(ctx, work)
	t.ask(ctx, work)
}

// given is a snapshot of a place.
type given struct {
	next      int64
	messages  int64 // delivered
	broadcast int64 // finished, summed over the members of a broadcasting group
}

func (t *Tracker) progress(group string) map[Place]given {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := make(map[Place]given)
	for at, p := range t.places {
		if at.Group != group {
			continue
		}
		g := given{next: cmp.Or(p.end, p.next), messages: p.given, broadcast: p.left}
		for _, c := range p.chans {
			g.broadcast += max(0, c.given-max(0, c.next-c.done))
		}
		list[at] = g
	}
	return list
}

// consumed counts the delivered messages below the offset done.
func (g given) consumed(done int64) int64 {
	if done >= g.next {
		return g.messages
	}
	return max(0, g.messages-(g.next-done))
}
