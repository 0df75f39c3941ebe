package longpoll

import "github.com/wheelmq/wheelmq/store"

// maxAttended bounds the pulls that a writer answers before its own client.
const maxAttended = 4

// Arrived is the store's hook for records that became readable. Without waiters it costs one atomic load. The writer
// of an attended arrival must call Attend.
func (s *Service) Arrived(a store.Arrival) {
	if s.parked.Load() == 0 {
		return
	}
	deferred := s.resumePops(&a)
	key := queueKey{a.Topic, a.QueueID}
	sh := s.shardOfQueue(key)
	sh.mu.Lock()
	if q := sh.queues[key]; q != nil {
		sh.resumePulls(&q.pulls, &a)
		deferred = deferred || q.pulls.deferred > 0
	}
	if deferred {
		sh.queue(key).addUnmatched(a)
	}
	sh.unlock()
}

// resumePulls resumes the pulls that want an arrival and whose filter is not deferred. sh.mu is held.
func (sh *shard) resumePulls(pulls *bucket, a *store.Arrival) {
	if pulls.n == pulls.deferred {
		return
	}
	for w := range pulls.all {
		if !w.wantsAny(*a) {
			continue
		}
		sh.unpark(w, Arrived)
		if !a.Attended || !sh.service.leaveToWriter(w) {
			sh.schedule(w)
		}
	}
}

// resumePops resumes one pop and one notification of each group for each record, and reports whether any wait with a deferred filter.
func (s *Service) resumePops(first *store.Arrival) (deferred bool) {
	for _, pq := range s.popQueuesOf(first.Topic) {
		deferred = deferred || pq.deferred.Load() > 0
		if pq.immediate.Load() == 0 {
			continue
		}
		pq.shard.mu.Lock()
		for a, more := *first, true; more && pq.immediate.Load() > 0; more = a.Next() {
			pq.offer(&a)
		}
		pq.shard.unlock()
	}
	return deferred
}

// leaveToWriter passes a waiter to the next call of Attend, and reports whether there was room for it.
func (s *Service) leaveToWriter(w *Waiter) bool {
	for i := range s.attended {
		if slot := &s.attended[i]; slot.Load() == nil && slot.CompareAndSwap(nil, w) {
			return true
		}
	}
	return false
}

// Attend answers the pulls that attended arrivals have resumed. That is quicker than waking a worker for them.
func (s *Service) Attend() {
	for i := range s.attended {
		if s.attended[i].Load() == nil {
			continue
		}
		if w := s.attended[i].Swap(nil); w != nil {
			s.run(w)
		}
	}
}
