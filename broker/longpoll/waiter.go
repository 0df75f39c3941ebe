package longpoll

import (
	"sync"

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
	heapIndex int
	queue     *bucket
	// Neighbours in the queue's and in the connection's list.
	queuePrev, queueNext *Waiter
	connPrev, connNext   *Waiter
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

func (w *Waiter) wants(a *store.Arrival, records filter.Records) bool {
	return a.Offset >= w.Offset && (w.Filter == nil || w.Filter.MatchStored(records, a.Unit))
}

type bucketKey struct {
	topic   string
	queueID int32
}

// bucket is the FIFO list of one queue's waiters.
type bucket struct {
	key        bucketKey
	pops       *popQueue // nil for pulls
	head, tail *Waiter
	n          int
}

// pullBuckets holds empty buckets, since a queue with one consumer empties its bucket at every message.
var pullBuckets = sync.Pool{New: func() any { return new(bucket) }}

func (b *bucket) push(w *Waiter) {
	w.queue = b
	w.queuePrev = b.tail
	w.queueNext = nil
	if b.tail != nil {
		b.tail.queueNext = w
	} else {
		b.head = w
	}
	b.tail = w
	b.n++
}

func (b *bucket) remove(w *Waiter) {
	if w.queuePrev != nil {
		w.queuePrev.queueNext = w.queueNext
	} else {
		b.head = w.queueNext
	}
	if w.queueNext != nil {
		w.queueNext.queuePrev = w.queuePrev
	} else {
		b.tail = w.queuePrev
	}
	w.queue = nil
	w.queuePrev = nil
	w.queueNext = nil
	b.n--
}

// deadlines is a heap of waiters, the next due first.
type deadlines []*Waiter

func (d deadlines) Len() int           { return len(d) }
func (d deadlines) Less(i, j int) bool { return d[i].Deadline < d[j].Deadline }
func (d deadlines) Swap(i, j int) {
	d[i], d[j] = d[j], d[i]
	d[i].heapIndex, d[j].heapIndex = i, j
}

// Push implements heap.Interface.
func (d *deadlines) Push(x any) {
	w := x.(*Waiter)
	w.heapIndex = len(*d)
	*d = append(*d, w)
}

// Pop implements heap.Interface.
func (d *deadlines) Pop() any {
	old := *d
	w := old[len(old)-1]
	old[len(old)-1] = nil
	*d = old[:len(old)-1]
	return w
}
