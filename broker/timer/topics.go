package timer

import (
	"hash/crc32"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/message"
)

// topicHash identifies the topic of a message whose record has not been read. It is stored with near entries, so its function
// must never change. Two topics with the same hash merely wait for each other.
type topicHash uint16

// unknownTopic stands for any of the topics that had pending messages at the start. Releases before 0.6.0 stored no hashes, so
// it occurs for two hours after an upgrade.
const unknownTopic topicHash = 0

func hashOfTopic(name []byte) topicHash { return max(1, topicHash(crc32.ChecksumIEEE(name))) }

func hashOfCount(t *topicCount) topicHash {
	if t.Stats.hash == unknownTopic {
		t.Stats.hash = hashOfTopic([]byte(t.Name))
	}
	return t.Stats.hash
}

// topicSet is a set of topics. The zero value is empty.
type topicSet [1 << 16 / 64]uint64

func (s *topicSet) add(t topicHash)      { s[t/64] |= 1 << (t % 64) }
func (s *topicSet) has(t topicHash) bool { return s[t/64]&(1<<(t%64)) != 0 }

// topicIn returns the topic of a message that joins a bucket, given the hash that was stored with it. It does not wait for the disk.
func (r *records) topicIn(b *bucket, e *entry, stored topicHash) topicHash {
	if stored == unknownTopic {
		if probe := r.store.Probe(); e.inMemory(&probe) {
			stored = r.topicHashOf(e)
		}
	}
	if stored == unknownTopic && b.loading && !b.merged { // a later arrival lacks its topic only if it is unreadable
		r.mergeTopics(b)
	}
	if b.merged && r.inherited.has(stored) {
		return unknownTopic
	}
	return stored
}

// mergeTopics makes a bucket treat all topics that a message of unknownTopic may have as one, which keeps the order of each.
func (r *records) mergeTopics(b *bucket) {
	b.merged = true
	for i := range b.entries {
		if e := &b.entries[i]; r.inherited.has(e.topic) {
			e.topic = unknownTopic
		}
	}
}

// topicHashOf reads the topic of an entry. It returns unknownTopic for an unreadable record, which the delivery reports.
func (r *records) topicHashOf(e *entry) topicHash {
	defer pagefault.Arm().Ignore()
	kept := e.bytes()
	if kept == nil {
		slice, err := r.store.Peek(e.logOffset, e.size)
		if err != nil {
			return unknownTopic
		}
		defer slice.Release()
		kept = slice.Bytes
	}
	var record message.Outline
	if !record.Parse(kept) {
		return unknownTopic
	}
	_, topic, ok := message.PendingFirst(record.Properties)
	if !ok {
		topic = message.PropertyValue(record.Properties, message.PropertyRealTopic)
	}
	return hashOfTopic(topic)
}
