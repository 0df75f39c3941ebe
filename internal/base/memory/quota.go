package memory

import (
	"context"
	"fmt"
	"time"
)

// longestTurn is how long a request waits for its turn.
const longestTurn = 10 * time.Second

// A quota bounds a part of the traffic whose holdings wait for room. They take all that becomes free, so without a bound
// they would starve the event loops, which cannot wait.
type quota struct {
	size  int64
	above int64 // a holding up to this size always fits
	used  int64 // guarded by share.mu
}

// fits reports whether h may be charged due bytes. A holding that is alone may exceed the quota.
func (q *quota) fits(h *Holding, due int64) bool {
	if q == nil || due <= q.above {
		return true
	}
	others := q.used - h.charged.Load()
	return others+due <= q.size || others <= q.above
}

// Responses returns a Holding for the responses of a gRPC connection. Large ones get half of the budget together.
func (b *Budget) Responses(client fmt.Stringer, drop func()) *Holding {
	h := b.Holding(Writing, client, drop)
	h.quota = &b.responses
	return h
}

// Turn waits until a large request may be read, and returns the n bytes that are set aside for decoding it, or nil.
// reading holds what has arrived of the request. When that stalls, the turn passes to another request.
func (b *Budget) Turn(ctx context.Context, reading *Holding, n int) *Holding {
	ctx, cancel := context.WithTimeout(ctx, longestTurn)
	defer cancel()
	h := b.Holding(Decoding, reading.client, func() {})
	h.quota, h.follows = &b.turns, reading
	h.bytes.Store(int64(n))
	reading.waiters.Add(1)
	defer reading.waiters.Add(-1)
	defer reading.Moved()
	if b.waitInLine(ctx, h) {
		return h
	}
	h.refuse(h.due())
	return nil
}

func (b *Budget) waitInLine(ctx context.Context, h *Holding) bool {
	select {
	case b.line <- struct{}{}:
	case <-ctx.Done():
		return false
	}
	defer func() { <-b.line }()
	for !h.settle(true, false) {
		if ctx.Err() != nil {
			return false
		}
		time.Sleep(retryPause)
	}
	return true
}
