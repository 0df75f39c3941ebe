package schedule

import (
	"cmp"
	"container/heap"
	"fmt"
	"iter"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// PendingMessage locates an undelivered delay-level message.
type PendingMessage struct {
	Level           int64
	Due             int64 // ms
	QueueOffset     int64 // of its level's queue
	CommitLogOffset int64 // bytes
	Size            int32 // of the record, bytes
}

// Due returns the earliest due time in ms, or math.MaxInt64, and the number of pending messages.
func (s *Service) Due() (next, messages int64) {
	next = never
	s.Pending()(func(p PendingMessage) bool {
		next = p.Due
		return false
	})
	for _, l := range s.levels {
		messages += s.pending(l)
	}
	return next, messages
}

// Pending lists the pending messages by due time, then level, then arrival. It holds no lock while yielding, so it
// may list a message that was delivered meanwhile. It needs memory per run, not per message.
func (s *Service) Pending() iter.Seq[PendingMessage] {
	return func(yield func(PendingMessage) bool) {
		var m cursorHeap
		for _, l := range s.levels {
			for _, c := range s.cursors(l) {
				if c.read() {
					m = append(m, c)
				}
			}
		}
		heap.Init(&m)
		for len(m) > 0 {
			if !yield(m[0].head) {
				return
			}
			m[0].at++
			if m[0].read() {
				heap.Fix(&m, 0)
			} else {
				heap.Pop(&m)
			}
		}
	}
}

// cursors returns a cursor for each undelivered run of a level.
func (s *Service) cursors(l *level) (list []*cursor) {
	q := s.opts.Store.Queue(topicSchedule, l.queueID)
	if q == nil {
		return nil
	}
	s.mu.Lock()
	scanned := l.backlog.scanned
	for _, r := range l.backlog.runs {
		if r.done < r.end {
			list = append(list, &cursor{s: s, l: l, q: q, at: r.done, end: r.end})
		}
	}
	s.mu.Unlock()
	// Arrivals that did not wake the loop are not in the backlog yet.
	fresh := newBacklog(scanned)
	fresh.exact = s.opts.InOrder
	for end := q.Max(); fresh.scanned < end; {
		u, ok := q.Unit(fresh.scanned)
		if !ok {
			break
		}
		fresh.add(s.due(l, &u))
	}
	for _, r := range fresh.runs {
		list = append(list, &cursor{s: s, l: l, q: q, at: r.done, end: r.end})
	}
	return list
}

// cursor iterates over one run.
type cursor struct {
	s       *Service
	l       *level
	q       *store.ConsumeQueue
	at, end int64 // units
	head    PendingMessage
}

// read loads c.head, skipping deleted and removed units.
func (c *cursor) read() bool {
	for c.at = max(c.at, c.q.Min()); c.at < c.end; c.at++ {
		if u, ok := c.q.Unit(c.at); ok && !c.s.isRemoved(c.l, c.at) {
			c.head = PendingMessage{
				Level: c.l.number, Due: c.s.due(c.l, &u), QueueOffset: c.at, CommitLogOffset: u.CommitLogOffset, Size: u.Size,
			}
			return true
		}
	}
	return false
}

// cursorHeap orders cursors by their heads.
type cursorHeap []*cursor

func (m cursorHeap) Len() int { return len(m) }
func (m cursorHeap) Less(i, j int) bool {
	a, b := &m[i].head, &m[j].head
	return cmp.Or(cmp.Compare(a.Due, b.Due), cmp.Compare(a.Level, b.Level), cmp.Compare(a.QueueOffset, b.QueueOffset)) < 0
}
func (m cursorHeap) Swap(i, j int) { m[i], m[j] = m[j], m[i] }

// Push implements heap.Interface.
func (m *cursorHeap) Push(x any) { *m = append(*m, x.(*cursor)) }

// Pop implements heap.Interface.
func (m *cursorHeap) Pop() any {
	old := *m
	last := old[len(old)-1]
	*m = old[:len(old)-1]
	return last
}

// Read returns a pending message addressed to its target; see due.Real.
func (s *Service) Read(p PendingMessage) (message.Record, error) {
	v, slice, err := s.opts.Store.Read(p.CommitLogOffset, p.Size)
	if err != nil {
		return message.Record{}, fmt.Errorf("schedule: pending message at %d: %w", p.CommitLogOffset, err)
	}
	defer slice.Release()
	rec, err := due.Real(&v, p.CommitLogOffset)
	if err != nil {
		return message.Record{}, fmt.Errorf("schedule: %w", err)
	}
	return rec, nil
}
