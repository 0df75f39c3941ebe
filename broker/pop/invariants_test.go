package pop

import (
	"fmt"
	"math"
)

// CheckInvariants recounts the windows and returns the first violation of the invariants in the package comment. No
// request or retry may be in progress.
func (s *Service) CheckInvariants() error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var live [ring]int64
	var inFlight int64
	windows := 0
	for id, w := range s.byID {
		if w == nil {
			continue
		}
		// All windows stay locked, so that the compactor moves no message between files. This cannot deadlock,
		// because no other code locks two windows.
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.deleted || int(w.id) != id || s.windows[w.key.pair()][w.key.QueueID] != w {
			return fmt.Errorf("window %d (%+v) is deleted, or not registered under its ID and key", id, w.key)
		}
		var entries int64
		w.flights.each(0, math.MaxInt64, func(_ int64, e *entry) bool {
			entries++
			live[e.file%ring]++
			return true
		})
		if entries != w.flights.n {
			return fmt.Errorf("window %+v counts %d in-flight messages, but has %d", w.key, w.flights.n, entries)
		}
		inFlight += entries
		windows++
	}
	byKey := 0
	for _, queues := range s.windows {
		byKey += len(queues)
	}
	if windows != byKey || windows != s.count {
		return fmt.Errorf("there are %d windows by ID, but %d by key and a count of %d", windows, byKey, s.count)
	}
	if got := s.inFlight.Load(); got != inFlight {
		return fmt.Errorf("the service counts %d in-flight messages, but its windows have %d", got, inFlight)
	}
	for file, want := range live {
		if got := s.live[file].Load(); got != want {
			return fmt.Errorf("journal file %d counts %d in-flight messages, but has %d", file, got, want)
		}
	}
	return nil
}
