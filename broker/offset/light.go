package offset

import (
	"slices"
	"sync"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
)

// Light keeps the offsets of light queues, which are too many for the file.
type Light interface {
	Get(group, queue []byte) int64
	Set(group, queue []byte, offset int64) (stored bool)
	Groups(queue string) []string
	Each(visit func(group, queue string, offset int64))
	DeleteGroup(group string)
	Import(version int64, offsets []LightOffset) error
	Save() error
}

// A LightOffset is a group's progress in a light queue.
type LightOffset struct {
	Group, Queue string
	Offset       int64
}

// light reports whether a pair's offset belongs to Options.Light. A pair with a row of its own keeps that: a reset and a
// pop need what only a row has.
func (t *Table) light(group, topic []byte) bool {
	return lightname.Is(topic) && t.isLightQueue(topic) && find(t, group, topic) == nil
}

// isLightQueue reports whether a name is that of a light queue. An older store may have a topic of such a name.
func (t *Table) isLightQueue(topic []byte) bool {
	if t.opts.Light == nil || !lightname.Is(topic) {
		return false
	}
	p := copyPair(nil, topic)
	defer pairs.Put(p)
	return t.opts.IsTopic == nil || !t.opts.IsTopic(p.topic)
}

// A pair holds copies of two names. The callers' own would move to the heap if Options got them, for every topic.
type pair struct{ group, topic []byte }

var pairs = sync.Pool{New: func() any { return new(pair) }}

func copyPair(group, topic []byte) *pair {
	p := pairs.Get().(*pair)
	p.group, p.topic = append(p.group[:0], group...), append(p.topic[:0], topic...)
	return p
}

func (t *Table) queryLight(group, topic []byte) int64 {
	p := copyPair(group, topic)
	defer pairs.Put(p)
	return t.opts.Light.Get(p.group, p.topic)
}

func (t *Table) commitLight(group, topic []byte, queueID int32, offset int64) CommitResult {
	if queueID != 0 {
		return Stored // a light queue has no other queue
	}
	p := copyPair(group, topic)
	defer pairs.Put(p)
	if !t.opts.Light.Set(p.group, p.topic, offset) {
		return Full
	}
	t.commits.Add(1)
	return Stored
}

// lightGroups returns the groups that have an offset in a light queue, but no row.
func (t *Table) lightGroups(topic string) []string {
	if !t.isLightQueue([]byte(topic)) {
		return nil
	}
	return slices.DeleteFunc(t.opts.Light.Groups(topic), func(group string) bool { return find(t, group, topic) != nil })
}

// dropLightRow moves the offset of a light queue out of its row, after its reset is finished.
func (t *Table) dropLightRow(r *row) {
	group, topic := []byte(r.group), []byte(r.topic)
	if !t.isLightQueue(topic) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	r.mu.Lock()
	p := *r.queue(0)
	r.mu.Unlock()
	if t.rows[r.key] == r && p.reset == notReset && t.opts.Light.Set(group, topic, p.committed) {
		t.remove(r)
	}
}
