package pop

import "math"

// Unfinished describes what a group has popped from a queue and not finished.
type Unfinished struct {
	Popping  bool    // a pop is reading the queue
	InFlight int64   // unordered messages, which lie before the cursor
	First    int64   // the lowest offset among them
	InOrder  int64   // messages of an ordered pop that are still invisible
	Expired  bool    // an ordered pop has messages that are not acknowledged, and all are visible again
	End      int64   // the offset after the messages of an ordered pop, or 0
	Acked    []int64 // acknowledged offsets after the cursor
}

// Unfinished returns the zero value if the group never popped from the queue.
func (s *Service) Unfinished(k Key) (u Unfinished) {
	w := s.find(k)
	if w == nil {
		return u
	}
	u.Popping = w.busy.Load()
	w.mu.Lock()
	defer w.mu.Unlock()
	u.InFlight = w.flights.n
	w.flights.each(0, math.MaxInt64, func(offset int64, _ *entry) bool {
		u.First = offset
		return false
	})
	if w.block == nil {
		return u
	}
	u.InOrder = w.block.inFlight(s.opts.Clock.NowMillis())
	u.Expired = u.InOrder == 0 && !w.block.done()
	for _, m := range w.block.msgs {
		u.End = m.offset + 1
		if m.acked && m.offset >= w.cursor {
			u.Acked = append(u.Acked, m.offset)
		}
	}
	return u
}
