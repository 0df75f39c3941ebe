package timer

import (
	"errors"
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

// CheckCounters makes every pass of the loop end with a recount.
func CheckCounters() {
	checkCounters = func(s *Service) {
		s.state.mu.Lock()
		defer s.state.mu.Unlock()
		if err := s.recount(); err != nil {
			panic(fmt.Sprint("timer: the counters are wrong:\n", err))
		}
	}
}

// recount compares each counter with what it counts. It needs the lock.
func (s *Service) recount() (err error) {
	compare := func(what string, counter, counted int) {
		if counter != counted {
			err = errors.Join(err, fmt.Errorf("%s is %d, but there are %d", what, counter, counted))
		}
	}
	inFlight, blocked := make(map[*bucket]int), make(map[*bucket]int)
	var allInFlight, allLoaded int
	for _, f := range s.delivery.flights {
		inFlight[f.bucket] += len(f.entries)
		allInFlight += len(f.entries)
	}
	for _, t := range s.delivery.blocked.order {
		for _, e := range t.entries {
			blocked[e.bucket]++
		}
	}
	for _, tl := range s.state.timelines {
		for i, b := range tl.loaded {
			compare("left", b.left, b.countChained())
			compare("inFlight", b.inFlight, inFlight[b])
			compare("blocked", b.blocked, blocked[b])
			delete(inFlight, b)
			delete(blocked, b)
			allLoaded += b.left
			if i > 0 && tl.loaded[i-1].second >= b.second {
				err = errors.Join(err, errors.New("the bucket is out of order"))
			}
			if err != nil {
				return fmt.Errorf("second %d (%s): %w", b.second, tl.name, err)
			}
		}
	}
	compare("the number of dropped buckets with unfinished messages", 0, len(inFlight)+len(blocked))
	compare("state.loaded", s.state.loaded, allLoaded)
	compare("delivery.inFlight", s.delivery.inFlight, allInFlight)
	compare("the number of blocked topics", len(s.delivery.blocked.topics), len(s.delivery.blocked.order))
	return err
}

func (b *bucket) countChained() (n int) {
	for q := range b.allQueues {
		for i := q.firstChain; i < len(q.chains); i++ {
			for range b.chained(&q.chains[i]) {
				n++
			}
		}
	}
	return n
}

func TestRecount_NamesAWrongCounter(t *testing.T) {
	s := new(Service)
	s.state.timelines = timelines{{name: "delay", loaded: []*bucket{{second: 7, left: 1}}}, {}}
	assert.ErrorContains(t, s.recount(), "second 7 (delay): left is 1, but there are 0")
}
