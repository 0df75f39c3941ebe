package lite

import (
	"container/heap"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/pop"
)

// MaxBatch is how far beyond a group's offset the messages of a batch may lie.
const MaxBatch = 32

// batch holds the delivered messages of a pair, from the group's offset on. The batch is out until each message is
// acknowledged or visible again. Afterwards the batch keeps the counts of attempts for the next delivery.
type batch struct {
	pair    *pair
	born    int64    // of the light queue
	first   int64    // the offset of flights[0], which is not done
	flights []flight // one for each offset
	popTime int64    // of the last delivery, on the wall clock
	holder  *Client  // set while the batch is out
	attempt string
	endsAt  int64 // on the message clock
	index   int   // in Service.out; -1 unless the batch is out
}

// flight is one message of a batch.
type flight struct {
	popTime   int64 // of the last delivery
	visibleAt int64 // on the message clock; 0 once the batch has ended
	times     int32 // attempts used up before the last delivery
	counts    bool  // the last delivery uses up an attempt
	done      bool  // acknowledged, or no longer in the log
}

func (b *batch) isOut() bool { return b.index >= 0 }

// flight returns the message at an offset, or nil.
func (b *batch) flight(offset int64) *flight {
	if offset < b.first || offset-b.first >= int64(len(b.flights)) {
		return nil
	}
	return &b.flights[offset-b.first]
}

// update commits the leading messages that are done, and computes when the batch ends. s.mu is held.
func (s *Service) update(b *batch, now int64) {
	p := b.pair
	done := 0
	for done < len(b.flights) && b.flights[done].done {
		done++
	}
	if done > 0 {
		b.first += int64(done)
		b.flights = b.flights[done:]
		s.commit(p, b.first)
	}
	b.endsAt = 0
	for _, f := range b.flights {
		if !f.done {
			b.endsAt = max(b.endsAt, f.visibleAt)
		}
	}
	switch {
	case len(b.flights) == 0:
		s.dropBatch(p)
		s.review(p)
	case b.endsAt <= now:
		s.endBatch(b)
	default:
		s.keepOut(b)
	}
}

// keepOut blocks a pair until its batch ends. s.mu is held.
func (s *Service) keepOut(b *batch) {
	if b.isOut() {
		heap.Fix(&s.out, b.index)
	} else {
		heap.Push(&s.out, b)
		s.changes.Add(1) // a renewal may come after the batch has timed out
		b.pair.withdraw()
	}
	if b.endsAt < s.loop.SleepsUntil() {
		s.loop.Wake()
	}
	if b.index == 0 {
		s.opts.Due()
	}
}

// takeIn removes a batch from s.out and from the client that holds it. s.mu is held.
func (s *Service) takeIn(b *batch) {
	if b.isOut() {
		heap.Remove(&s.out, b.index)
		s.changes.Add(1) // the lag counts its messages as in flight
	}
	if b.holder != nil {
		delete(b.holder.batches, b)
		b.holder = nil
	}
}

// endBatch makes the unacknowledged messages of a batch visible. s.mu is held.
func (s *Service) endBatch(b *batch) {
	s.takeIn(b)
	for i := range b.flights {
		b.flights[i].visibleAt = 0
	}
	s.review(b.pair)
}

// dropBatch forgets a pair's batch, if it has one. s.mu is held.
func (s *Service) dropBatch(p *pair) {
	if p.batch != nil {
		s.takeIn(p.batch)
		p.batch = nil
		s.batches--
	}
}

// SetRenewer sets who may extend a batch whose time is up. r gets the name of the light queue as the topic.
func (s *Service) SetRenewer(r pop.Renewer) { s.renewer.Store(&r) }

// renew ends a batch whose time is up, unless the renewer keeps some of its messages. s.mu is held.
func (s *Service) renew(b *batch, now int64) {
	if renewer := s.renewer.Load(); renewer != nil {
		for i := range b.flights {
			if f := &b.flights[i]; !f.done {
				f.visibleAt = now + (*renewer)(b.pair.group.name, b.pair.name, 0, b.first+int64(i), f.popTime)
			}
		}
	}
	s.update(b, now)
}

// endBatches ends the batches whose time is up.
func (s *Service) endBatches(now int64, plan *due.Plan) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.out) > 0 && s.out[0].endsAt <= now {
		if plan.Stalled {
			plan.Withheld = true
			return
		}
		s.renew(s.out[0], now)
		s.yield()
	}
	if len(s.out) > 0 {
		plan.DueAt(s.out[0].endsAt)
	}
}

// batchHeap holds the batches that are out, the next to end first.
type batchHeap []*batch

func (h batchHeap) Len() int           { return len(h) }
func (h batchHeap) Less(i, j int) bool { return h[i].endsAt < h[j].endsAt }
func (h batchHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

// Push implements heap.Interface.
func (h *batchHeap) Push(x any) {
	b := x.(*batch)
	b.index = len(*h)
	*h = append(*h, b)
}

// Pop implements heap.Interface.
func (h *batchHeap) Pop() any {
	last := len(*h) - 1
	b := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	b.index = -1
	return b
}
