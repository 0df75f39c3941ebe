package store

import (
	"sort"

	"github.com/wheelmq/wheelmq/clock"
)

// ExpireTopics hides the records that are older than their topics' time, and returns the argument for Hide that does the
// same on a replica. Errors are as for SetReserve.
func (s *Store) ExpireTopics() (below map[string]int64, err error) {
	if s.rules.topics.Len() == 0 || s.inDoubt() {
		return nil, nil
	}
	below = s.expiredTopics()
	s.beforeExpiry(ByTopicTime, below, 0)
	return below, s.editRules(func(r *savedRules) { r.hide(below, s.Published()) })
}

// expiredTopics returns, for each topic with records past its time, the log offset after these.
func (s *Store) expiredTopics() map[string]int64 {
	s.rules.mu.Lock()
	defer s.rules.mu.Unlock()
	below := make(map[string]int64)
	now := s.opts.Clock.NowMillis()
	for topic, rule := range s.rules.topics.All() {
		if rule.ReserveMs == 0 || now < s.rules.quiet[topic] || s.closing() {
			continue
		}
		found := s.firstYoung(topic, now-rule.ReserveMs, now)
		s.rules.quiet[topic] = found.storedMs + rule.ReserveMs
		if found.hides {
			below[topic] = found.offset
		}
	}
	return below
}

// HasExpired reports whether a topic has readable records that are older than its time.
func (s *Store) HasExpired(topic string) bool {
	rule, _ := s.RuleOf(topic)
	now := s.opts.Clock.NowMillis()
	return rule.ReserveMs > 0 && s.firstYoung(topic, now-rule.ReserveMs, now).hides
}

// A boundary parts the records of a topic.
type boundary struct {
	offset   int64 // in the log
	storedMs int64 // when the first record after it was stored, on the message clock
	hides    bool  // readable records precede it
}

// firstYoung returns the boundary after the records that were stored until a time of the message clock.
func (s *Store) firstYoung(topic string, until, now int64) boundary {
	b := boundary{offset: s.Published(), storedMs: now}
	for _, q := range s.queues.of(topic) {
		first, end := q.Min(), q.Max()
		storedAt := func(offset int64) int64 {
			// An unreadable record waits for a later one to expire.
			for step := int64(1); offset < end; offset, step = offset+step, 2*step {
				if stamp, ok := s.StoreTimestamp(q, offset); ok {
					return clock.FromWall(s.opts.Clock, stamp)
				}
			}
			return now
		}
		at := first
		if first < end && storedAt(first) <= until {
			at += int64(sort.Search(int(end-first), func(i int) bool { return storedAt(first+int64(i)) > until }))
			b.hides = true
		}
		if at < end {
			b.storedMs = min(b.storedMs, storedAt(at))
		}
		b.offset = min(b.offset, q.logOffsetFrom(at, b.offset))
	}
	return b
}

// logOffsetFrom returns the log offset of the first record from a queue offset on, or none.
func (q *ConsumeQueue) logOffsetFrom(offset, none int64) int64 {
	for offset = max(offset, q.Min()); offset < q.Max(); offset++ {
		u, ok := q.Unit(offset)
		if !ok {
			return 0 // nothing may be hidden by a guess
		}
		if u.Size != FillerSize {
			return u.CommitLogOffset
		}
	}
	return none
}

// StoredBefore returns the log offset that parts a topic's records at a store timestamp, for Hide.
func (s *Store) StoredBefore(topic string, timestamp int64) int64 {
	offset := s.Published()
	for _, q := range s.queues.of(topic) {
		offset = min(offset, q.logOffsetFrom(s.firstSince(q, timestamp), offset))
	}
	return offset
}
