package lite

import "slices"

// dropGone marks as done the messages in flight that a purge or retention has removed. A removed message would otherwise
// block its lite topic.
func (s *Service) dropGone(now int64) {
	version := s.opts.Store.StartsVersion()
	if version == s.starts {
		return
	}
	s.starts = version
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range slices.Clone(s.out) {
		if b.isOut() {
			s.dropGoneOf(b, now)
		}
		s.yield()
	}
}

// dropGoneOf is dropGone for one batch. s.mu is held.
func (s *Service) dropGoneOf(b *batch, now int64) {
	q, _ := s.position(b.pair)
	if b.pair.batch == nil { // position has dropped an outdated batch
		s.review(b.pair)
		return
	}
	if q.Min <= b.first {
		return
	}
	for i := range min(q.Min-b.first, int64(len(b.flights))) {
		b.flights[i].done = true
	}
	s.changes.Add(1)
	s.update(b, now)
}
