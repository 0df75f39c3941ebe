package pace

import (
	"sync"
)

const (
	// token is one message in the unit of a bucket.
	token = 1_000_000
	// burstMs is how many ms of a rate a bucket may save up. One second may exceed the rate by that much.
	burstMs = 80
	// turnMs is how many ms of a rate Take waits to collect, so that a limit does not cause many tiny reads.
	turnMs = 10
	// tickMs is the step at which held polls of all groups go on together. Waking an idle process costs more than a poll.
	tickMs = 50
	// shortMs is how long a bucket counts as short after its last caller could have been served.
	shortMs = 100
	// retryMs is when to look again at a bucket that earns nothing.
	retryMs = 1000
)

// A Key names a rate on all brokers.
type Key struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
}

// A Bucket holds this broker's tokens of one rate. It is safe for concurrent use. Its times are on the message clock.
type Bucket struct {
	rates *Rates

	mu         sync.Mutex // guards the fields below
	perSecond  int64
	fraction   int64 // thousandths of a message a second, on top of perSecond
	parts      int64 // this broker earns one of that many parts of the rate; 0 for none
	tokens     int64 // negative after Reserve
	filled     int64 // when tokens was computed
	shortUntil int64
	refused    bool   // the last caller is still waiting
	backlog    int64  // messages for which the bucket may save up beyond the burst; see Service.Settle
	borrowed   int64  // so far
	received   func() // may be nil
}

// fill adds what was earned until now. b.mu is held.
func (b *Bucket) fill() (now int64) {
	now = b.rates.opts.Clock.NowMillis()
	room := b.capacity(now) - b.tokens
	if perMs := b.perMs(); perMs > 0 && now > b.filled {
		b.tokens += min(now-b.filled, max(room, 0)/perMs+1) * perMs
	}
	b.tokens, b.filled = min(b.tokens, b.capacity(now)), now
	return now
}

// wholePerMs is what all broker groups earn together.
func (b *Bucket) wholePerMs() int64 { return b.perSecond*(token/1000) + b.fraction }

func (b *Bucket) perMs() int64 {
	if b.parts == 0 {
		return 0
	}
	return max(1, b.wholePerMs()/b.parts)
}

// capacity is the whole burst for a short bucket, and otherwise this broker's part of the burst.
func (b *Bucket) capacity(now int64) int64 {
	burst := token + b.wholePerMs()*burstMs
	switch {
	case now < b.shortUntil:
	case b.parts == 0:
		burst = 0
	case b.refused && b.perSecond == 0: // a token takes so long that its caller may be between two polls
	default:
		burst /= b.parts
	}
	return max(burst, b.backlog*token)
}

// Take returns up to most tokens, or none if too few have collected (see turnMs). Then readyAt says when to try again;
// borrowed tokens may come earlier.
func (b *Bucket) Take(most int64) (taken, readyAt int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.fill()
	turn := min(b.perSecond*turnMs/1000, b.perMs()*tickMs/token)
	least := min(most, max(1, turn))
	b.refused = b.tokens < least*token
	if b.refused {
		readyAt = tickFrom(now + b.msUntil(least*token))
		b.runShort(readyAt)
		return 0, readyAt
	}
	b.shortUntil = min(b.shortUntil, now+shortMs)
	taken = min(most, b.tokens/token)
	b.tokens -= taken * token
	return taken, now
}

// Reserve takes n tokens, on credit if need be, and returns how long the caller must wait. Reserve takes nothing if
// paying off the earlier debt takes longer than maxWaitMs. A bucket without a part of the rate lets everybody pass.
//
// The wait assumes the whole rate, because the other groups lend their spare tokens. If no group has any to spare, the
// debt grows until the waits fit this broker's part.
func (b *Bucket) Reserve(n, maxWaitMs int64) (waitMs int64, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.fill()
	if b.parts == 0 {
		return 0, true
	}
	waitMs = b.msUntil(0) / b.parts
	ok = waitMs <= maxWaitMs
	if ok {
		b.tokens -= n * token
	}
	b.refused = false
	if b.tokens < 0 {
		b.runShort(now + b.msUntil(0))
	}
	return waitMs, ok
}

// Return gives back tokens that were not used.
func (b *Bucket) Return(n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tokens += n * token
}

// msUntil returns how long this broker takes to reach an amount by itself.
func (b *Bucket) msUntil(amount int64) int64 {
	missing, perMs := amount-b.tokens, b.perMs()
	switch {
	case missing <= 0:
		return 0
	case perMs == 0:
		return retryMs
	}
	return (missing + perMs - 1) / perMs
}

// tickFrom returns the first tick that is not before a time.
func tickFrom(ms int64) int64 { return (ms + tickMs - 1) / tickMs * tickMs }

func (b *Bucket) runShort(readyAt int64) {
	b.shortUntil = readyAt + shortMs
	b.rates.noteShort()
}

// lacks returns how much the bucket wants to borrow, and whether it is short.
func (b *Bucket) lacks() (amount, perSecond int64, short bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.fill()
	return b.capacity(now) - b.tokens, b.perSecond, now < b.shortUntil
}

// lend removes tokens for another broker, no more than most, and none while a local caller waits.
func (b *Bucket) lend(most int64) int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now := b.fill(); b.refused && now < b.shortUntil {
		return 0
	}
	lent := max(0, min(most, b.tokens))
	b.tokens -= lent
	return lent
}

// receive adds what another broker has lent.
func (b *Bucket) receive(amount int64) {
	b.mu.Lock()
	b.fill()
	b.tokens += amount
	b.borrowed += amount
	received := b.received
	b.mu.Unlock()
	if received != nil {
		received()
	}
}

// change runs edit after the time so far is accounted for with the old values.
func (b *Bucket) change(edit func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.fill()
	edit()
}
