package broker

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lag"
	"github.com/wheelmq/wheelmq/broker/internal/consume/pace"
	"github.com/wheelmq/wheelmq/broker/lock"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// A groupMeter measures the current state of consumer groups: their lag, and the members that block a queue. It has no
// state of its own and is safe for concurrent use.
type groupMeter struct {
	brokerName        string
	store             *store.Store
	groups            *subscription.Table
	clients           *client.Registry
	offsets           *offset.Table
	locks             *lock.Table
	pops              *pop.Service
	pace              *pace.Service
	lag               lag.Meter
	closedToConsumers func(topic string) bool
	ageAt             func(q *store.ConsumeQueue, offset int64) int64 // of a message in ms, or 0 at the end
}

// A topicReading is the state of a group in one topic.
type topicReading struct {
	topic         string
	queues        []lag.Queue
	lag, inFlight int64
	done          int64 // as in history.Reading
	popped        bool  // some of inFlight wait for an acknowledgement
}

// readGroup measures a group, and visits each topic.
func (g *groupMeter) readGroup(group string, topics []string, visit func(topicReading)) (r history.Reading) {
	var oldest oldestMessage
	for _, topic := range topics {
		t := topicReading{topic: topic, queues: g.lag.Queues(group, topic)}
		for _, q := range t.queues {
			popped := q.Popped.InFlight - q.Popped.InOrder
			if q.Lite != nil {
				popped = q.InFlight
				t.done += popped // its offsets have not passed them
			}
			t.lag += q.Messages
			t.inFlight += q.InFlight
			t.popped = t.popped || q.Popped.InFlight > 0
			t.done += q.Committed - popped
			r.Owes = r.Owes || (q.Messages > max(popped, q.Popped.InFlight) && !g.closedToConsumers(topic))
			r.Connected = r.Connected || g.pops.Polled(q.Popped.Key, abandonedMs) // an HTTP consumer is no member
			oldest.consider(&q)
		}
		r.Lag += t.lag
		r.Done += t.done
		visit(t)
	}
	r.OldestMs = oldest.storedMs(g.store)
	pace, config := g.pace.Status(group), g.groups.Get(group)
	r.Paused = (pace != nil && pace.Paused != nil) || (config != nil && !config.ConsumeEnable)
	r.Paced = pace != nil && pace.MaxReceiveTPS > 0
	if online := g.clients.Group([]byte(group)); online != nil && len(online.Members) > 0 {
		r.Connected = true
		r.Owes = r.Owes && !online.Broadcast() // its members keep their own offsets
		r.Paused = r.Paused || (pace != nil && allPaused(online.Members, pace.PausedMembers))
	}
	return r
}

func allPaused(members []client.Member, pauses []remoting.Pause) bool {
	return !slices.ContainsFunc(members, func(m client.Member) bool {
		return !slices.ContainsFunc(pauses, func(p remoting.Pause) bool { return p.ClientID == m.ClientID })
	})
}

// oldestMessage finds the oldest unconsumed message of some queues by their units, so that only one record is read.
type oldestMessage struct {
	queue             *store.ConsumeQueue
	offset, logOffset int64
	liteMs            int64
}

func (o *oldestMessage) consider(q *lag.Queue) {
	if q.Lite != nil {
		o.liteMs = q.Lite.OldestMs
	}
	if q.Stored == nil || q.Messages == 0 {
		return
	}
	if at, ok := q.Stored.CachedLogOffset(q.Oldest); ok && (o.queue == nil || at < o.logOffset) {
		o.queue, o.offset = q.Stored, q.Oldest
		o.logOffset = at
	}
}

func (o *oldestMessage) storedMs(s *store.Store) int64 {
	if o.queue == nil {
		return o.liteMs
	}
	ms, ok := s.CachedTimestamp(o.queue, o.offset)
	if !ok || (o.liteMs > 0 && o.liteMs < ms) {
		return o.liteMs
	}
	return ms
}

// A holder is the member that has received the first unfinished message of a queue.
type holder struct {
	clientID string // "" if unknown, as for an HTTP consumer
	from     int64  // the message is the first from here on that the group wants
	end      int64  // and lies before this offset
	skipped  bool   // the member is still processing a skipped message
	doubtful bool   // the member may do so, unless it was restarted after the skip
	http     bool
	lockOnly bool // the member holds the lock, but is not known to have pulled
}

// holderOf reports false if no member keeps the group from the rest of a queue.
func (g *groupMeter) holderOf(k pop.Key, q *lag.Queue) (h holder, held bool) {
	group, topic := []byte(k.Group), []byte(k.Topic)
	online := cmp.Or(g.clients.Group(group), new(client.ConsumerGroup))
	afterSkip := g.offsets.JustSkipped(k.Group, k.Topic, k.QueueID)
	if head, ok := g.pops.Head(k, abandonedMs); ok {
		return holder{
			clientID: cmp.Or(head.ClientID, online.ClientID(head.ConnID)), from: head.Offset, end: head.Offset + 1,
			skipped: head.Skipped, doubtful: afterSkip && !head.HTTP, http: head.HTTP,
		}, true
	}
	h = holder{
		clientID: online.ClientID(g.offsets.Puller(group, topic, k.QueueID)), from: q.Committed, end: q.Pulled,
		skipped:  g.offsets.SkipPending(k.Group, k.Topic, k.QueueID),
		doubtful: afterSkip && online.ConsumeType == client.ConsumeActively, // a redirect makes a push consumer drop the queue
	}
	if h.clientID != "" && !h.skipped && g.mayHaveReleased(online, k, q) {
		h.clientID = ""
	}
	// A client with a full buffer does not pull, so after a restart only its lock tells of it.
	if h.clientID == "" && len(online.Members) > 0 {
		h.clientID = g.locks.Holder(k.Group, lock.Queue{Topic: k.Topic, BrokerName: g.brokerName, QueueID: k.QueueID})
		h.end, h.lockOnly = q.Stored.Max(), true
	}
	return h, h.clientID != "" && !online.Broadcast()
}

// pushBuffer is the number of messages of one queue at which push consumers stop pulling by default.
const pushBuffer = 1000

// mayHaveReleased reports whether the last puller may have left a queue to a member that does not read it. Clients discard
// what they have pulled from such a queue, so no listener has seen its next message.
func (g *groupMeter) mayHaveReleased(online *client.ConsumerGroup, k pop.Key, q *lag.Queue) bool {
	if len(online.Members) < 2 {
		return false
	}
	if _, _, disputed := online.Dispute(k.Topic); disputed {
		return true
	}
	if slices.ContainsFunc(online.Settings(), func(m client.Settings) bool {
		return m.MessageModel != online.MessageModel || m.ConsumeType != online.ConsumeType
	}) {
		return true
	}
	// A push consumer whose listener hangs keeps pulling until its buffer is full, unless the broker holds it back.
	if online.ConsumeType != client.ConsumePassively || q.Pulled-q.Committed >= pushBuffer || g.pace.Status(k.Group) != nil {
		return false
	}
	// If the pulls stopped long after the last member joined, a small buffer is more likely than a rebalance.
	stoppedMs := g.ageAt(q.Stored, q.Pulled)
	return stoppedMs >= abandonedMs && g.clients.StableMs(online) < stoppedMs+abandonedMs
}

func committedOffset(offsets *offset.Table, k pop.Key) int64 {
	return offsets.Query([]byte(k.Group), []byte(k.Topic), k.QueueID)
}

// position returns the committed offset, or else the offset at which the group started. A client commits that offset even if
// its listener hangs, so the first commit need not be progress.
func position(offsets *offset.Table, k pop.Key) int64 {
	if committed := committedOffset(offsets, k); committed != offset.None {
		return committed
	}
	return max(0, offsets.QueryStart([]byte(k.Group), []byte(k.Topic), k.QueueID))
}

func (g *groupMeter) blockedBy(h holder, k pop.Key, q *lag.Queue, ms int64) finding.Blocked {
	id, owner := "?", plaintext.Line(fmt.Sprintf("%.255s", cmp.Or(h.clientID, "a consumer")))
	if h.http {
		owner = "an HTTP consumer"
	}
	group, topic, broker := plaintext.ShellWord(k.Group), plaintext.ShellWord(k.Topic), plaintext.ShellWord(g.brokerName)
	_ = visitAt(g.store, q.Stored, h.from, func(v *message.View) error { // the store reports a record that it cannot read
		id = idOf(v)
		return nil
	})
	f := finding.QueueBlocked.Found(
		fmt.Sprintf("consumer group %s is blocked in queue %d of %s: %s has not finished message %s at offset %d for %d minutes",
			k.Group, k.QueueID, k.Topic, owner, id, h.from, ms/60_000),
		fmt.Sprintf("fix the consumer, or move that message to the dead-letter queue "+
			"(later messages of its queue may be delivered again): wheelmq groups skip %s %s %d %d --broker %s",
			group, topic, k.QueueID, h.from, broker))
	if h.skipped {
		f = finding.QueueBlocked.Found(
			fmt.Sprintf("consumer group %s is blocked in queue %d of %s: %s is still processing a skipped message", k.Group, k.QueueID, k.Topic, owner),
			"restart that consumer")
	} else if h.doubtful {
		f = finding.QueueBlocked.Found(
			fmt.Sprintf("consumer group %s is blocked in queue %d of %s: %s may still be processing a skipped message", k.Group, k.QueueID, k.Topic, owner),
			fmt.Sprintf("restart that consumer; only if the queue stays blocked, run wheelmq groups skip %s %s %d %d --broker %s",
				group, topic, k.QueueID, h.from, broker))
	}
	return finding.Blocked{Finding: f.About(k.Group, k.Topic), QueueID: k.QueueID, Offset: h.from, Skipped: h.skipped || h.doubtful}
}

// idOf returns an ID that wheelmq why takes.
func idOf(v *message.View) string {
	if id := message.PropertyText(v.Properties, message.PropertyUniqKey); id != "" && len(id) <= 128 {
		return plaintext.Line(id)
	}
	return string(message.AppendOffsetID(nil, v.StoreHost, v.CommitLogOffset))
}
