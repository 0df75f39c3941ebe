package longpoll

import (
	"runtime"
	"runtime/debug"

	"github.com/sirupsen/logrus"
)

// A worker resumes this many waiters of a chain and queues the rest again. A large fan-out thus spreads over the workers, and
// takes turns with the consumers of other queues. One read with an SQL92 filter may examine hundreds of records.
const (
	plainTurn    = 16
	filteredTurn = 1
)

// A chain lists the waiters that one event has made ready. They are linked by Waiter.next.
type chain struct{ head, tail *Waiter }

func (c *chain) add(w *Waiter) {
	if c.tail != nil {
		c.tail.next = w
	} else {
		c.head = w
	}
	c.tail = w
}

// moveTo queues the chain as one task, and reports whether it had any waiters.
func (c *chain) moveTo(p *pool) bool {
	if c.head == nil {
		return false
	}
	p.push(task{waiters: c.head})
	*c = chain{}
	return true
}

// work runs the tasks of a pool until it is closed.
func (s *Service) work(p *pool, turn int) {
	m := matcher{service: s}
	for {
		t, more := p.take()
		switch {
		case t.waiters != nil:
			more = s.runTurn(p, t.waiters, turn) || more
		case t.unmatched != nil:
			more = m.runTurn(t.unmatched) || more
		default:
			return
		}
		// Filters can keep their workers busy indefinitely, and Go would preempt them only after 10 ms.
		if more && p == &s.filtered {
			runtime.Gosched()
		}
	}
}

// runTurn resumes the first waiters of a chain, and reports whether it has queued others again.
func (s *Service) runTurn(p *pool, head *Waiter, turn int) (more bool) {
	last := head
	for n := 1; n < turn && last.next != nil; n++ {
		last = last.next
	}
	if last.next != nil {
		p.push(task{waiters: last.next})
		p.wake.Signal()
		last.next, more = nil, true
	}
	for w := head; w != nil; {
		next := w.next // the Resumer may reuse w
		s.run(w)
		w = next
	}
	return more
}

func (s *Service) run(w *Waiter) {
	topic, queueID := w.Topic, w.QueueID // the Resumer may reuse w
	defer func() {
		if p := recover(); p != nil {
			s.opts.Log.WithFields(logrus.Fields{
				"topic": topic, "queueId": queueID, "panic": p, "stack": string(debug.Stack()),
			}).Error("panic in a resumed request")
		}
	}()
	// The waiter stays in state ready, so that a late call of Service.Resume has no effect.
	w.Resumer.Resume(w.reason)
}
