// Package rotation keeps a simple consumer of several topics from spinning. Its receive yields, that is returns early and empty,
// when another of its topics has messages. But the client may get nothing there either: its group may be paused or rate
// limited, or it may have unsubscribed, which clients report only minutes later.
package rotation

import (
	"sync"
	"time"
)

// A lap is one receive for each topic. The Go client picks its topics at random, so it may need several laps to reach one.
const (
	// freeLaps is how many laps without a message run at full speed. Each further one takes slowLap.
	freeLaps = 4
	slowLap  = 250 * time.Millisecond
	// patientLaps is how many laps yield to a topic for which the client does not ask.
	patientLaps = 32
)

// State belongs to one client. The zero value is ready, and safe for concurrent use.
type State struct {
	mu      sync.Mutex
	yields  int            // since the last delivery
	unasked map[string]int // by topic: the yields to it since the client last asked for it
}

// Yield counts a yield to one of the client's topics, and returns how long the receive should still wait.
func (s *State) Yield(to string, topics int) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unasked == nil || len(s.unasked) > topics { // it has topics of earlier subscriptions
		s.unasked = make(map[string]int)
	}
	s.unasked[to]++
	s.yields++
	if s.yields <= freeLaps*topics {
		return 0
	}
	return slowLap / time.Duration(max(topics, 1))
}

// Ignores reports whether yielding to a topic has proved useless.
func (s *State) Ignores(topic string, topics int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unasked[topic] >= patientLaps*topics
}

// Asked records a receive for a topic.
func (s *State) Asked(topic string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.unasked, topic)
}

// Delivered records a receive that has returned messages.
func (s *State) Delivered() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.yields = 0
}
