package timer

import (
	"slices"

	"github.com/wheelmq/wheelmq/store"
)

// The loop never waits for the disk, and a cold backlog delays only its own topic. A due message whose record is not in memory
// therefore leaves its queue for the held queue of its topic in the same bucket, and the messages behind it go on.
//
// The invariant is that no message is delivered while an earlier one of its topic is held. Three rules maintain it:
//
//  1. A message joins a held queue only from the head of its own queue. So each held queue is in the order of delivery, and
//     precedes all messages of its topic that the bucket has elsewhere.
//  2. A pass visits the buckets by second, and in each the held queues first. A held queue that is not empty afterwards puts its
//     topic into the holdback. For the rest of the pass, that topic's held queues are skipped and its other messages are held.
//  3. If a pass runs out of steps while it moves messages, the rest of that queue may hide a topic that the holdback lacks. The
//     pass then visits no later bucket. Moving needs no disk, so they wait for milliseconds only.
//
// For example, second 7 has a1 b1 a2 b2, second 8 has a3 b3, and the letter is the topic. All are due, and only a1 is unread.
//
//	pass 1, second 7   a1 is held, and a joins the holdback. b1 is delivered, a2 is held behind a1, and b2 is delivered.
//	        second 8   a3 is held. b3 is delivered. The loop sleeps until the prefetcher has read a1.
//	pass 2, second 7   a1 and a2 are delivered. The held queue is empty, so the holdback stays empty.
//	        second 8   a3 is delivered.
//
// A full queue for each topic would need no moves, but its chains take 12 KiB, and a backlog can span thousands of buckets.

const (
	// holdStep is the number of messages that one queue may move to held queues at once.
	holdStep = 1 << 14
	// probeCost is the number of moves that take as long as asking the system about a record.
	probeCost = 64
)

// heldQueue has the messages of one topic and second that wait for the disk, or for an earlier message that does.
type heldQueue struct {
	dueQueue
	topic  topicHash
	waits  bool  // the last pass could not deliver its first message
	unread int64 // the log offset of a first message that only the prefetcher can release, or noOffset
}

// heldQueues are those of a bucket. The zero value has none.
type heldQueues struct {
	list    []*heldQueue
	byTopic map[topicHash]*heldQueue
}

func (h *heldQueues) of(topic topicHash) *heldQueue {
	if n := len(h.list); n > 0 && h.list[n-1].topic == topic {
		return h.list[n-1]
	}
	q := h.byTopic[topic]
	if q == nil {
		if h.byTopic == nil {
			h.byTopic = make(map[topicHash]*heldQueue)
		}
		q = &heldQueue{topic: topic, unread: noOffset}
		h.list, h.byTopic[topic] = append(h.list, q), q
	}
	return q
}

// relink returns a message whose copy was not stored. It precedes the messages of its topic that were held meanwhile.
func (b *bucket) relink(i int32) {
	if q := b.held.byTopic[b.entries[i].topic]; q != nil && q.left > 0 {
		b.entries[i].state |= held
	}
	b.link(i)
}

// eachHeld visits the held messages.
func (b *bucket) eachHeld(visit func(*entry)) {
	for _, q := range b.held.list {
		if q.left > 0 {
			for i := range b.chained(&q.chains[0]) {
				visit(&b.entries[i])
			}
		}
	}
}

// dueWithoutWaiting is due without the held queues that cannot proceed before the next read.
func (b *bucket) dueWithoutWaiting() int64 {
	first := never
	for n := range b.queues {
		first = min(first, b.dueIn(&b.queues[n]))
	}
	for _, q := range b.held.list {
		if !q.waits {
			first = min(first, b.dueIn(&q.dueQueue))
		}
	}
	return first
}

// deliverHeld delivers one batch of each held queue of a bucket that may proceed.
func (d *delivery) deliverHeld(tl *timeline, b *bucket, until int64) error {
	for _, q := range b.held.list {
		q.waits = q.left > 0 && (d.holdback.covers(q.topic) || d.awaitsDisk(b, q))
		if !q.waits && b.isDue(&q.dueQueue, until) {
			if err := d.deliverDue(tl, b, &q.dueQueue, until); err != nil {
				return err
			}
		}
		if q.left > 0 {
			d.holdback.add(q.topic)
		}
	}
	return nil
}

// awaitsDisk reports whether the first message of a held queue is unread, and then has it read.
func (d *delivery) awaitsDisk(b *bucket, q *heldQueue) bool {
	e := b.first(&q.dueQueue)
	if e.logOffset != q.unread { // with many topics, asking the system in every pass would be slow
		if probe := d.probe(); e.inMemory(&probe) {
			return false
		}
		q.unread = e.logOffset
	}
	if e.record != nil || e.state&fetched != 0 {
		return false
	}
	d.prefetcher.await(b)
	return true
}

// holdUnread holds the leading due messages of a queue that must wait. It reports whether the next one may be delivered.
func (d *delivery) holdUnread(b *bucket, q *dueQueue, until int64, probe *store.Probe) bool {
	for n := 0; n < holdStep; n++ {
		e := b.first(q)
		switch {
		case e == nil || b.dueOf(e) > until:
			return false
		case e.state&held != 0:
			return e.inMemory(probe)
		case d.holdback.covers(e.topic):
		case e.inMemory(probe):
			return true
		default:
			n += probeCost
			d.prefetcher.request(b)
		}
		d.holdback.add(e.topic)
		e.state |= held
		b.link(b.unlink(q))
	}
	d.holdback.incomplete = true
	return false
}

// holdback has the topics that are held on a timeline, from its first bucket to the one that is being delivered.
type holdback struct {
	inherited *topicSet // see unknownTopic

	active       bool // topics is not empty
	incomplete   bool // see rule 3
	hasInherited bool
	topics       topicSet
}

func (h *holdback) add(topic topicHash) {
	h.topics.add(topic)
	h.active, h.hasInherited = true, h.hasInherited || h.inherited.has(topic)
}

// covers reports whether a topic may have a held message.
func (h *holdback) covers(topic topicHash) bool {
	if topic == unknownTopic {
		return h.hasInherited || h.topics.has(topic)
	}
	return h.topics.has(topic) || (h.topics.has(unknownTopic) && h.inherited.has(topic))
}

func (h *holdback) reset() {
	if h.active {
		*h = holdback{inherited: h.inherited}
	}
}

// awaitsRead reports whether the end of a read will wake the loop.
func (tl *timeline) awaitsRead() bool {
	return tl.previewing() || slices.ContainsFunc(tl.loaded, func(b *bucket) bool { return b.awaitsDisk })
}

// waitsForDisk reports whether a due message is held, or its second is still being read.
func (tl *timeline) waitsForDisk(tlNow int64) bool {
	for _, b := range tl.loaded {
		if slices.ContainsFunc(b.held.list, func(q *heldQueue) bool { return q.left > 0 }) {
			return true
		}
	}
	return tl.previewing() && tl.preview.second*1000 < tlNow
}
