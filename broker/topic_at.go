package broker

import (
	"github.com/wheelmq/wheelmq/internal/model/provenance"
)

// TopicAt returns the topic of the message at a CommitLog offset, for permission checks. A message that waits in a
// system topic counts for the topic it was sent to.
func (b *Broker) TopicAt(offset int64) (string, bool) {
	v, slice, err := b.store.Read(offset, 0)
	if err != nil {
		return "", false
	}
	defer slice.Release()
	// A message body may look like a record. Only a real record has a queue that points at it.
	queue := b.store.Queue(v.Topic, v.QueueID)
	if queue == nil {
		return "", false
	}
	if unit, ok := queue.Unit(v.QueueOffset); !ok || unit.CommitLogOffset != offset {
		return "", false
	}
	return string(provenance.Target(&v)), true
}
