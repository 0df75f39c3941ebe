package longpoll

import (
	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/store"
)

// Reason says why a waiter is resumed.
type Reason uint8

// Reasons.
const (
	Arrived  Reason = iota // a matching record arrived, or Service.Resume was called
	TimedOut               // its deadline is reached
	Gone                   // its connection is closed
	Stopping               // the server is stopping
	Nudged                 // Service.Nudge was called
)

// Resumer runs the held request again, once, on a goroutine of the service or in Attend.
type Resumer interface {
	Resume(reason Reason)
}

// Waiter is a held request. After Park it must not be modified until its Resumer is called, which happens once.
type Waiter struct {
	Topic    string
	QueueID  int32
	Offset   int64          // the first queue offset it has not seen
	Filter   *filter.Filter // nil matches everything
	Deadline int64          // ms of the wire clock
	ConnID   uint64
	Group    string
	Kind     Kind
	Idle     bool // a pop of no messages: it must not use up the wake-up of another
	Resumer  Resumer

	state     state
	reason    Reason
	deferred  bool   // a matcher evaluates its filter
	ticket    uint64 // ascending within a shard
	heapIndex int
	shard     *shard // nil until it is parked
	bucket    *bucket
	// Its neighbors in the bucket or in a chain, and in the connection's list.
	prev, next         *Waiter
	connPrev, connNext *Waiter
}

type state uint8

const (
	idle state = iota
	parked
	ready // queued for a worker, running or done
)

// Held is a snapshot of a held pull.
type Held struct {
	ConnID uint64
	Group  string
	Offset int64
}

// wants reports whether an arrival resumes the waiter immediately.
func (w *Waiter) wants(a *store.Arrival) bool {
	return !w.deferred && a.Offset >= w.Offset && (w.Filter == nil || w.Filter.Match(a.Unit.TagsCode))
}

// wantsAny is wants for all records of a batch.
func (w *Waiter) wantsAny(a store.Arrival) bool {
	for !w.wants(&a) {
		if w.deferred || !a.Next() {
			return false
		}
	}
	return true
}

type queueKey struct {
	topic   string
	queueID int32
}

// A queue is a shard's entry for one consume queue.
type queue struct {
	key       queueKey
	shard     *shard
	pulls     bucket
	unmatched []record // for the deferred filters of pulls and of pops
	matching  bool     // a task for unmatched is queued or running
}

// bucket is a FIFO list of waiters.
type bucket struct {
	pops        *popQueue // nil for pulls
	head, tail  *Waiter
	n, deferred int
}

// all iterates over the waiters. The loop may remove the current one.
func (b *bucket) all(yield func(*Waiter) bool) {
	for w := b.head; w != nil; {
		next := w.next
		if !yield(w) {
			return
		}
		w = next
	}
}

func (b *bucket) push(w *Waiter) {
	w.bucket = b
	w.prev, w.next = b.tail, nil
	if b.tail != nil {
		b.tail.next = w
	} else {
		b.head = w
	}
	b.tail = w
	b.count(w, 1)
}

func (b *bucket) remove(w *Waiter) {
	if w.prev != nil {
		w.prev.next = w.next
	} else {
		b.head = w.next
	}
	if w.next != nil {
		w.next.prev = w.prev
	} else {
		b.tail = w.prev
	}
	w.bucket = nil
	w.prev, w.next = nil, nil
	b.count(w, -1)
}

func (b *bucket) count(w *Waiter, delta int) {
	b.n += delta
	if w.deferred {
		b.deferred += delta
	}
	switch {
	case b.pops == nil:
	case w.deferred:
		b.pops.deferred.Add(int32(delta))
	default:
		b.pops.immediate.Add(int32(delta))
	}
}
