package schedule

import (
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// countAtOnce limits the records read per query or save interval. Larger backlogs take a few seconds to count.
const countAtOnce = 1 << 18

// topicCounts counts pending messages by target topic. Queue units do not name the topic, so each record is read
// once, outside the loop, up to level.counted. Counting starts with the first query and skips delivered messages.
type topicCounts struct {
	wanted atomic.Bool // PendingOf has been called

	reading  sync.Mutex // guards the buffers below
	units    [batch]store.Unit
	pending  [batch]bool
	names    [batch]string
	interned map[string]string

	// Service.mu guards the fields below.
	due.TopicCounts[struct{}]
	stale bool // a record was lost, so the counts must be rebuilt
}

// topicSpan counts consecutive messages of a flight with one topic; "" means unknown.
type topicSpan struct {
	topic string
	n     int64
}

// removedTopic stands for a removed message, which Remove has counted out. No topic has this name.
const removedTopic = "(removed)"

// addTopic records the topic of the flight's next message.
func (f *flight) addTopic(topic string) {
	if last := len(f.topics) - 1; last >= 0 && f.topics[last].topic == topic {
		f.topics[last].n++
		return
	}
	f.topics = append(f.topics, topicSpan{topic, 1})
}

// subtract removes the already counted messages of a flight. The caller holds Service.mu.
func (t *topicCounts) subtract(f *flight, counted int64) {
	at := f.from
	for _, s := range f.topics {
		end := min(at+s.n, f.to)
		n := max(0, min(end, counted)-at)
		switch {
		case s.topic == removedTopic:
		case s.topic != "":
			t.Of(s.topic).Pending -= n
		case n > 0:
			t.stale = true
		}
		at = end
	}
}

// count counts up to most new messages. It returns at once if another goroutine is counting, and on a
// standby, whose master reports the counts.
func (s *Service) count(most int) {
	if s.standby.on.Load() || !s.topics.reading.TryLock() {
		return
	}
	defer s.topics.reading.Unlock()
	s.mu.Lock()
	if s.topics.stale {
		s.resetCounts()
	}
	s.mu.Unlock()
	for _, l := range s.levels {
		for most > 0 {
			n := s.countBatch(l)
			if n == 0 {
				break
			}
			most -= n
		}
	}
}

// resetCounts discards the counts. The caller holds mu.
func (s *Service) resetCounts() {
	s.topics.stale = false
	for _, c := range s.topics.All() {
		c.Pending = 0
	}
	for _, l := range s.levels {
		l.counted = l.backlog.lowest()
	}
}

// countBatch counts a level's next units and returns their number. The caller holds topics.reading.
func (s *Service) countBatch(l *level) int {
	q := s.opts.Store.Queue(topicSchedule, l.queueID)
	if q == nil {
		return 0
	}
	s.mu.Lock()
	from := max(l.counted, q.Min())
	s.mu.Unlock()
	n, err := q.Units(from, s.topics.units[:])
	if err != nil || n == 0 {
		return 0
	}
	s.readTopics(l, from, n)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.topics.stale {
		return 0
	}
	l.counted = from + int64(n)
	l.backlog.eachPending(from, l.counted, func(offset int64) {
		if name := s.topics.names[offset-from]; name != "" && !l.removed.Has(offset) {
			s.topics.Of(name).Pending++
		}
	})
	return n
}

// readTopics reads the target topics of the pending ones among n units. The caller holds topics.reading.
func (s *Service) readTopics(l *level, from int64, n int) {
	t := &s.topics
	clear(t.pending[:])
	s.mu.Lock()
	l.backlog.eachPending(from, from+int64(n), func(offset int64) { t.pending[offset-from] = true })
	s.mu.Unlock()
	for i := range n {
		if t.names[i] = ""; t.pending[i] {
			// Delivery reports unreadable records.
			t.names[i], _ = s.realTopic(&t.units[i])
		}
	}
}

// realTopic returns a pending record's target. The caller holds topics.reading.
func (s *Service) realTopic(u *store.Unit) (name string, err error) {
	defer store.CatchFault(&err)
	v, slice, err := s.opts.Store.Read(u.CommitLogOffset, u.Size)
	if err != nil {
		return "", err
	}
	defer slice.Release()
	text, _ := message.PropertyGet(v.Properties, message.PropertyRealTopic)
	name, ok := s.topics.interned[string(text)]
	if !ok {
		name = string(text)
		s.topics.interned[name] = name
	}
	return name, nil
}

// PendingOf returns the number of pending messages by target topic, including counts that fell to 0. The newest
// messages may be missing.
func (s *Service) PendingOf() map[string]int64 {
	s.topics.wanted.Store(true)
	s.count(countAtOnce)
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := make(map[string]int64, len(s.topics.All()))
	for name, c := range s.topics.All() {
		if c.Pending == 0 && s.opts.Topics.Get([]byte(name)) == nil { // a deleted topic must not keep its metric
			s.topics.Forget(name)
			continue
		}
		counts[name] = c.Pending
	}
	return counts
}

// PendingIn is PendingOf for a few topics.
func (s *Service) PendingIn(topics []string) map[string]int64 {
	s.topics.wanted.Store(true)
	s.count(countAtOnce)
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := make(map[string]int64, len(topics))
	for _, name := range topics {
		if c := s.topics.All()[name]; c != nil {
			counts[name] = c.Pending
		}
	}
	return counts
}
