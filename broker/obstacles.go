package broker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lag"
	"github.com/wheelmq/wheelmq/broker/lock"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/message"
)

const (
	// blockedMs is how long a member must hold the first message of a queue to block it. Clients commit every few seconds.
	blockedMs = 120_000
	// abandonedMs is how long the messages of an ordered pop are visible again before nobody counts as their holder.
	abandonedMs = 60_000
	// These limits keep the list of findings short.
	maxBlockedOfGroup, maxRefused = 3, 10
)

// A hold says for how long samples have seen a member hold messages of a queue, while the offset stayed the same.
type hold struct{ committed, ms int64 }

// A holder is the member that has received the first unfinished message of a queue.
type holder struct {
	clientID string // "" if unknown, as for an HTTP consumer
	from     int64  // the message is the first from here on that the group wants
	end      int64  // and lies before this offset
	skipped  bool   // the member still works on a skipped message
	doubtful bool   // the member may do so, unless it was restarted after the skip
	http     bool
}

// holderOf reports false if no member keeps the group from the rest of a queue.
func (b *Broker) holderOf(k pop.Key, q *lag.Queue) (h holder, held bool) {
	group, topic := []byte(k.Group), []byte(k.Topic)
	online := cmp.Or(b.clients.Group(group), new(client.ConsumerGroup))
	afterSkip := b.offsets.JustSkipped(k.Group, k.Topic, k.QueueID)
	if head, ok := b.pops.Head(k, abandonedMs); ok {
		return holder{
			clientID: cmp.Or(head.ClientID, online.ClientID(head.ConnID)), from: head.Offset, end: head.Offset + 1,
			skipped: head.Skipped, doubtful: afterSkip && !head.HTTP, http: head.HTTP,
		}, true
	}
	h = holder{
		clientID: online.ClientID(b.offsets.Puller(group, topic, k.QueueID)), from: q.Committed, end: q.Pulled,
		skipped:  b.offsets.SkipPending(k.Group, k.Topic, k.QueueID),
		doubtful: afterSkip && online.ConsumeType == client.ConsumeActively, // a redirect makes a push consumer drop the queue
	}
	// A client with a full buffer does not pull, so after a restart only its lock tells of it.
	if h.clientID == "" && len(online.Members) > 0 {
		h.clientID = b.locks.Holder(k.Group, lock.Queue{Topic: k.Topic, BrokerName: b.opts.Config.BrokerName, QueueID: k.QueueID})
		h.end = q.Stored.Max()
	}
	return h, h.clientID != "" && !online.Broadcast()
}

func (b *Broker) committed(k pop.Key) int64 {
	return b.offsets.Query([]byte(k.Group), []byte(k.Topic), k.QueueID)
}

// sampleHold follows a queue in which a group lags.
func (s *sampler) sampleHold(r *historyRound, group string, q *lag.Queue) {
	k := pop.Key{Group: group, Topic: q.Stored.Topic(), QueueID: q.Stored.QueueID()}
	h, held := s.holderOf(k, q)
	if !held {
		return
	}
	now := hold{committed: s.committed(k)}
	if before, known := s.marks.holds[k]; known && before.committed == now.committed {
		h.from = s.cluster.left().FirstWanted(group, q.Stored, h.from)
		if h.from >= h.end {
			return
		}
		now.ms = before.ms + r.SpanMs
	}
	r.marks.holds[k] = now
	if now.ms >= blockedMs {
		r.marks.blocked[group] = append(r.marks.blocked[group], s.blockedBy(h, k, q, now.ms))
	}
}

func (b *Broker) blockedBy(h holder, k pop.Key, q *lag.Queue, ms int64) finding.Blocked {
	id, owner := "?", plaintext.Line(fmt.Sprintf("%.255s", cmp.Or(h.clientID, "a consumer")))
	if h.http {
		owner = "an HTTP consumer"
	}
	group, topic, broker := plaintext.ShellWord(k.Group), plaintext.ShellWord(k.Topic), plaintext.ShellWord(b.opts.Config.BrokerName)
	_ = b.visitAt(q.Stored, h.from, func(v *message.View) error { // the store reports a record that it cannot read
		id = idOf(v)
		return nil
	})
	f := finding.QueueBlocked.Found(
		fmt.Sprintf("consumer group %s is blocked in queue %d of %s: %s has not finished message %s at offset %d for %d minutes",
			k.Group, k.QueueID, k.Topic, owner, id, h.from, ms/60_000),
		fmt.Sprintf("mend the consumer, or make that message a dead letter: wheelmq groups skip %s %s %d %d --broker %s",
			group, topic, k.QueueID, h.from, broker))
	if h.skipped {
		f = finding.QueueBlocked.Found(
			fmt.Sprintf("consumer group %s is blocked in queue %d of %s: %s still works on a skipped message", k.Group, k.QueueID, k.Topic, owner),
			"restart that consumer")
	} else if h.doubtful {
		f = finding.QueueBlocked.Found(
			fmt.Sprintf("consumer group %s is blocked in queue %d of %s: %s may still work on a skipped message", k.Group, k.QueueID, k.Topic, owner),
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

// blocked returns the queues that the last sample found blocked, and in which the group has not moved since.
func (b *Broker) blocked(group string) []finding.Blocked {
	last := b.sampler.lastMarks()
	return slices.DeleteFunc(slices.Clone(last.blocked[group]), func(q finding.Blocked) bool {
		k := pop.Key{Group: group, Topic: q.Topic, QueueID: q.QueueID}
		return b.committed(k) != last.holds[k].committed
	})
}

// obstacles shows a refused consumer from its first attempt on.
func (b *Broker) obstacles(group string) finding.Obstacles {
	o := finding.Obstacles{Blocked: b.blocked(group)}
	for _, c := range b.opts.Guard.RefusedClients() {
		// A gRPC client looks its topics up first, and is refused before it names its group.
		unnamed := c.Group == "" && !c.Sends && o.Refused == nil && len(b.Consumers(group)) == 0
		if c.Group == group || (unnamed && slices.Contains(b.offsets.Topics(group), c.Topic)) {
			o.Refused = new(c.Finding())
		}
	}
	return o
}

func (b *Broker) obstacleFindings() (list []finding.Finding) {
	for _, c := range b.opts.Guard.RefusedClients() {
		if c.Insists() && c.Group != subscription.ToolsGroup && len(list) < maxRefused {
			list = append(list, c.Finding())
		}
	}
	for _, group := range slices.Sorted(maps.Keys(b.sampler.lastMarks().blocked)) {
		queues := b.blocked(group)
		config := b.groups.Get(group)
		if len(queues) > 1 && config != nil && lane.Of(config.Attributes).Base == "" && b.Stillness(group).StandsStillMs() > 0 {
			continue // the members may hang, so lagFindings advises a restart before a skip
		}
		for _, q := range queues[:min(len(queues), maxBlockedOfGroup)] {
			list = append(list, q.Finding)
		}
	}
	return list
}
