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
	s.mu.Lock()
	released := s.resumePulls(&a)
	for more := true; more && s.heldPops > 0 && len(s.byTopic[a.Topic]) > 0; more = a.Next() {
		released += s.resumePops(a)
	}
	s.mu.Unlock()
	if released == 1 {
		s.wake.Signal()
	} else if released > 1 {
		s.wake.Broadcast()
	}
}

// resumePulls returns the number of pulls that it left to the workers. s.mu is held.
func (s *Service) resumePulls(a *store.Arrival) (released int) {
	queue := s.queues[bucketKey{a.Topic, a.QueueID}]
	if queue == nil {
		return 0
	}
	for w := queue.head; w != nil; {
		next := w.queueNext
		switch {
		case !s.wantsAny(w, *a):
		case a.Attended && s.attending.Load() < maxAttended && (w.Filter == nil || !w.Filter.ByProperties()):
			s.unpark(w, Arrived)
			s.attended[s.attending.Add(1)-1] = w
		default:
			s.release(w, Arrived)
			released++
		}
		w = next
	}
	return released
}

func (s *Service) wantsAny(w *Waiter, a store.Arrival) bool {
	for !w.wants(&a, s.opts.Records) {
		if !a.Next() {
			return false
		}
	}
	return true
}

// Attend answers the pulls that attended arrivals have resumed. That is quicker than waking a worker for them.
func (s *Service) Attend() {
	if s.attending.Load() == 0 {
		return
	}
	s.mu.Lock()
	waiters, n := s.attended, s.attending.Swap(0)
	clear(s.attended[:])
	s.mu.Unlock()
	for _, w := range waiters[:n] {
		s.run(w)
	}
}
