package control

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/internal/model/compression"
	"github.com/wheelmq/wheelmq/internal/model/provenance"
	"github.com/wheelmq/wheelmq/message"
)

// Topics returns the sorted names of all topics, including system topics.
func (c *Control) Topics() []string {
	b, err := c.live()
	if err != nil {
		return nil
	}
	return slices.Sorted(maps.Keys(b.Topics().Rows()))
}

// Groups returns the sorted names of the subscription groups, excluding system groups.
func (c *Control) Groups() []string {
	b, err := c.live()
	if err != nil {
		return nil
	}
	return b.Groups()
}

// Messages returns the messages of all queues of a topic, or of a light queue, in store order. A message that a lane
// has handed over is listed once.
func (c *Control) Messages(topic string) ([]Message, error) {
	return onBroker(c, func(b *broker.Broker) ([]Message, error) {
		if b.Topics().Readable([]byte(topic)) == nil {
			return nil, fmt.Errorf("topic %q: %w", topic, ErrNotFound)
		}
		list := []Message{}
		err := b.EachMessage(topic, func(v *message.View) error {
			if m := messageOf(v); provenance.HandedTo(m.Topic, m.Properties) == "" {
				list = append(list, m)
			}
			return nil
		})
		slices.SortFunc(list, func(a, b Message) int { return cmp.Compare(a.CommitLogOffset, b.CommitLogOffset) })
		var budget compression.Budget
		for i := range list {
			list[i].decompress(&budget)
		}
		return list, err
	})
}

// Stored counts the messages of a topic, a handed-over one once. A missing topic has 0.
func (c *Control) Stored(topic string) int64 {
	b, err := c.live()
	if err != nil {
		return 0
	}
	var n int64
	for _, q := range b.Store().Queues(topic) {
		for at, end := q.Min(), q.Max(); at < end; at++ {
			if unit, ok := q.Unit(at); ok && !message.IsAddressed(unit.TagsCode) {
				n++
			}
		}
	}
	return n
}

// hasStored reports whether Stored is at least n. The queues are read only once they are long enough.
func (c *Control) hasStored(topic string, n int64) bool {
	b := c.Broker()
	return b != nil && b.Stored(topic) >= n && c.Stored(topic) >= n
}

// decompress replaces a compressed body with its content if the budget of its list allows that.
func (m *Message) decompress(budget *compression.Budget) {
	m.Body, m.Compressed = budget.Decompress(m.Body, m.Compressed)
}

// messageOf copies a message with its body as it is stored.
func messageOf(v *message.View) Message {
	m := admin.StoredMessageOf(v, "")
	return Message{
		Topic: m.Topic, QueueID: m.QueueID, QueueOffset: m.QueueOffset, CommitLogOffset: m.CommitLogOffset,
		MsgID: m.Properties[message.PropertyUniqKey], OffsetMsgID: m.OffsetMsgID, Tags: m.Tags, Keys: m.Keys,
		BornMs: m.BornMs, StoreMs: m.StoreMs, ReconsumeTimes: m.ReconsumeTimes,
		Properties: m.Properties, Body: m.Body, Compressed: m.Compressed,
	}
}

// Lag is how many messages of a topic a group has not committed or acknowledged; of all its topics, retries
// included, when topic is "". Clients commit every few seconds of real time and when they end.
func (c *Control) Lag(group, topic string) (Lag, error) {
	return onBroker(c, func(b *broker.Broker) (Lag, error) {
		if !b.KnowsGroup(group) {
			return Lag{}, fmt.Errorf("group %q: %w", group, ErrNotFound)
		}
		lag := Lag{Group: group, Topic: topic}
		topics := []string{topic}
		if topic == "" {
			topics = b.LagTopics(group)
		} else if b.TopicConfig(topic) == nil {
			return Lag{}, fmt.Errorf("topic %q: %w", topic, ErrNotFound)
		}
		for _, name := range topics {
			lag.Lag += b.Lag(group, name)
		}
		return lag, nil
	})
}
