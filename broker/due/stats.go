package due

import "sync"

// TopicCount is the number of pending messages for one real topic, with the service's own statistics T.
type TopicCount[T any] struct {
	Stats   T
	Name    string
	Pending int64
}

// TopicCounts counts pending messages by real topic. The zero value is empty. It is not safe for concurrent use.
type TopicCounts[T any] struct {
	byName map[string]*TopicCount[T]
	last   *TopicCount[T] // consecutive messages mostly share a topic
}

// Of returns the count of a topic, creating it if needed.
func (t *TopicCounts[T]) Of(name string) *TopicCount[T] {
	if t.last == nil || t.last.Name != name {
		t.last = t.byName[name]
	}
	if t.last == nil {
		if t.byName == nil {
			t.byName = make(map[string]*TopicCount[T])
		}
		t.last = &TopicCount[T]{Name: name}
		t.byName[name] = t.last
	}
	return t.last
}

// OfBytes is like Of and allocates only for a new topic.
func (t *TopicCounts[T]) OfBytes(name []byte) *TopicCount[T] {
	if t.last == nil || t.last.Name != string(name) {
		t.last = t.byName[string(name)]
	}
	if t.last == nil {
		return t.Of(string(name))
	}
	return t.last
}

// Forget removes the count of a topic.
func (t *TopicCounts[T]) Forget(name string) {
	delete(t.byName, name)
	t.last = nil
}

// All returns the counts by topic, including those that fell to 0. The caller must not modify the map.
func (t *TopicCounts[T]) All() map[string]*TopicCount[T] { return t.byName }

// Total returns the number of pending messages of all topics.
func (t *TopicCounts[T]) Total() (n int64) {
	for _, c := range t.byName {
		n += c.Pending
	}
	return n
}

// LatenessBoundsMs are the inclusive upper bounds of a Tally's classes. One more class holds the rest.
var LatenessBoundsMs = [...]int64{1, 5, 25, 100, 1000, 10_000}

// Tally counts deliveries by lateness.
type Tally struct {
	Classes [len(LatenessBoundsMs) + 1]int64
	MaxMs   int64
}

// Add counts one delivery.
func (t *Tally) Add(lateMs int64) {
	class := 0
	for class < len(LatenessBoundsMs) && lateMs > LatenessBoundsMs[class] {
		class++
	}
	t.Classes[class]++
	t.MaxMs = max(t.MaxMs, lateMs)
}

func (t *Tally) merge(other *Tally) {
	for class, n := range other.Classes {
		t.Classes[class] += n
	}
	t.MaxMs = max(t.MaxMs, other.MaxMs)
}

// latenessSlots is the length of each ring: an hour of seconds, 60 hours of minutes.
const latenessSlots = 3600

var latenessUnitsMs = [...]int64{1000, 60_000}

// Lateness remembers how late recent deliveries were. The zero value is ready, and safe for concurrent use.
type Lateness struct {
	mu    sync.Mutex
	rings *[len(latenessUnitsMs)][latenessSlots]latenessSlot // allocated by the first delivery

	topics *lateTopics // nil without KeepTopics
}

type latenessSlot struct {
	fromMs int64
	Tally
}

// Record adds a batch that was delivered at now. It does nothing on a nil Lateness.
func (l *Lateness) Record(now int64, t *Tally) {
	if l == nil || *t == (Tally{}) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rings == nil {
		l.rings = new([len(latenessUnitsMs)][latenessSlots]latenessSlot)
	}
	for i, unit := range latenessUnitsMs {
		slot := &l.rings[i][uint64(now/unit)%latenessSlots]
		if from := now - now%unit; slot.fromMs != from {
			*slot = latenessSlot{fromMs: from}
		}
		slot.merge(t)
	}
}

// Steps returns the tallies of n consecutive steps. Steps of whole minutes reach further back.
func (l *Lateness) Steps(fromMs, stepMs int64, n int) []Tally {
	steps := make([]Tally, n)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rings == nil {
		return steps
	}
	ring := &l.rings[0]
	if stepMs%latenessUnitsMs[1] == 0 {
		ring = &l.rings[1]
	}
	for i := range ring {
		if after := ring[i].fromMs - fromMs; after >= 0 && after/stepMs < int64(n) {
			steps[after/stepMs].merge(&ring[i].Tally)
		}
	}
	return steps
}
