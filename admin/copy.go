package admin

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/model/shard"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// A Source describes the topic of a stored message. The zero value knows nothing.
type Source struct {
	Queues uint16 // of all broker groups
	First  uint16 // the place among them of queue 0 of the message's group
	Type   string // the attribute message.type
}

// Sources returns the Source of a topic's messages by broker group. It has no type if the first broker does not tell it.
func (c *Client) Sources(ctx context.Context, topic string, route *Route) map[string]Source {
	var all Source
	if len(route.Brokers) > 0 {
		if config, err := c.shareOf(ctx, route.Brokers[0], topic); err == nil && config != nil {
			all.Type = cmp.Or(config.Attributes["message.type"], "NORMAL")
		}
	}
	// A topic is often closed to sends before a move, so its permission does not count.
	for _, q := range route.Queues {
		all.Queues += uint16(q.WriteQueueNums)
	}
	sources := make(map[string]Source)
	byName := func(a, b remoting.QueueData) int { return cmp.Compare(a.BrokerName, b.BrokerName) }
	for _, q := range slices.SortedFunc(slices.Values(route.Queues), byName) {
		sources[q.BrokerName] = all
		all.First += uint16(q.WriteQueueNums)
	}
	return sources
}

// CreateLike gives a topic that the first send would create the type and the number of queues of a source. After an error the
// Sender still works.
func (s *Sender) CreateLike(ctx context.Context, source Source) error {
	groups := int32(len(s.route.Brokers))
	total := cmp.Or(int32(source.Queues), groups*defaultQueues)
	if !s.creates || (source.Type == "NORMAL" && total == groups*defaultQueues) {
		return nil
	}
	config := remoting.NewTopicConfig(s.topic, (total+groups-1)/groups)
	request := config.ChangeRequest(0, source.Type)
	for _, b := range s.route.Brokers {
		existing, err := s.c.topicConfig(ctx, b, s.topic) // the route may lag behind
		if err == nil && existing == nil {
			_, err = s.c.ask(ctx, b.Addr, remoting.UpdateAndCreateTopic, &request, nil)
		}
		if err != nil {
			return failedOn(b, "topic", s.topic, err)
		}
	}
	for i := range s.route.Queues {
		s.route.Queues[i].WriteQueueNums = config.WriteQueueNums
	}
	s.creates, s.mostQueues = false, math.MaxInt32
	s.queues = writableQueues(s.route, s.mostQueues)
	return nil
}

// KeepsKeys reports whether copies enter the queues that a producer chooses who takes a key modulo the number of queues.
func (s *Sender) KeepsKeys(source Source) bool {
	return source.Queues > 0 && len(s.route.silent) == 0 && int(source.Queues)%len(s.queues) == 0
}

// Copy is CopyFrom an unknown source.
func (s *Sender) Copy(ctx context.Context, m *ToSend, of *Message) (Sent, error) {
	return s.CopyFrom(ctx, m, of, Source{})
}

// CopyFrom sends m as a copy of a stored message, under the original's ID, if any. Copies from one queue go to one queue,
// so they keep their order. A message group or a lite topic goes where a proxy would send it.
func (s *Sender) CopyFrom(ctx context.Context, m *ToSend, of *Message, source Source) (Sent, error) {
	queue, err := s.queueOfCopy(m, of, source)
	if err != nil {
		return Sent{}, err
	}
	return s.sendTo(ctx, queue, m, cmp.Or(of.MsgID, s.newID()))
}

func (s *Sender) queueOfCopy(m *ToSend, of *Message, source Source) (sendQueue, error) {
	if lite := m.Properties[lightname.PropertyLite]; lite != "" {
		return s.liteQueue(lite)
	}
	if group := m.Properties[message.PropertyShardingKey]; group != "" {
		return s.shardQueue("message group", group)
	}
	if of.Broker == "" {
		return s.choose(-1)
	}
	first := slices.IndexFunc(s.queues, func(q sendQueue) bool { return q.broker.Name == of.Broker })
	if s.KeepsKeys(source) {
		first = int(source.First)
	} else if first < 0 {
		some := shard.Of(of.Broker, int32(len(s.queues)))
		first = int(some - s.queues[some].id)
	}
	return s.queues[(uint(first)+uint(of.QueueID))%uint(len(s.queues))], nil
}
