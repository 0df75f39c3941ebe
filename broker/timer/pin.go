package timer

import "sync/atomic"

// pin keeps retention from deleting commit log records that the current state or the last checkpoint needs.
//
// A state needs the records of its near entries, those that the enqueuer has not read yet, and the copies that a recovery would
// search for. The current state alone is not enough. A far message, for example, needs no log once it is in its segment, but a
// crash truncates that segment to the last checkpoint and replays the log. So the pin advances only when both have moved on.
type pin struct {
	*env
	enqueuer *enqueuer

	from atomic.Int64 // min(saved, current); read without the lock

	saved   int64 // oldest log offset that the last checkpoint needs
	current int64 // oldest log offset that the current state needs
	version int64 // state.version when current was computed
}

// savedFrom records the oldest log offset that a new checkpoint needs.
func (p *pin) savedFrom(commitLogOffset int64) {
	p.saved = commitLogOffset
	p.update()
}

func (p *pin) update() {
	if p.state.version == p.version && p.from.Load() == min(p.saved, p.current) {
		return
	}
	p.version, p.current = p.state.version, p.needed()
	p.from.Store(min(p.saved, p.current))
}

// needed returns the oldest log offset that the current state needs, or never.
func (p *pin) needed() int64 {
	oldest := never
	for _, tl := range p.state.timelines {
		if at, ok := tl.wheel.OldestReference(); ok {
			oldest = min(oldest, at)
		}
	}
	oldest = min(oldest, p.enqueuer.oldest())
	if p.opts.Enabled {
		oldest = min(oldest, p.state.copiesFrom())
	}
	return oldest
}

// Pinned returns the offset from which the commit log must be kept, or false if timers need none of it.
func (s *Service) Pinned() (commitLogOffset int64, pending bool) {
	at := s.pin.from.Load()
	return at, at != never
}

// PinLasts returns how much longer the scheduled timers need the commit log below an offset. It returns false if none of them
// does, or if all are overdue. It visits every near second under the lock, so it is meant only for an operator's request.
func (s *Service) PinLasts(below int64) (ms int64, known bool) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	if s.enqueuer.oldest() < below { // its due time has not been read yet
		return 0, false
	}
	now := s.clock.NowMillis()
	for _, tl := range s.state.timelines {
		if end, ok := tl.wheel.LastReferenceBelow(below); ok {
			ms = max(ms, end-tl.now(now))
		}
	}
	return ms, ms > 0
}
