package broker

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/broker/bulk"
	"github.com/wheelmq/wheelmq/broker/internal/transfer"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/lane"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// maxBacklogs limits the lists of a drain's status.
const maxBacklogs = 10

// countHeld counts what would be lost if the broker group were switched off. It counts the stages in the order in
// which a message passes them, so one that moves on meanwhile is counted twice instead of not at all.
func (b *Broker) countHeld(s *remoting.DrainStatus) {
	s.Transactions = b.halves.Open()
	_, s.Pending = b.schedule.Due()
	s.Pending += b.timer.Held()
	s.InTransit = b.cluster.transfer.InTransit()
	s.Parked = b.park.Count()
	consumed := make(map[string]bool)
	b.countUnbegun(s)
	for _, backlog := range s.Consumers {
		consumed[backlog.Topic] = true
	}
	b.lite.DoubtNoLag()
	b.eachLag(func(group, name string, t lagTotals) {
		consumed[name] = true
		if b.groups.KeepsExpired(group) {
			t.messages += t.expired // their dead letters are yet to be made
		}
		s.Unconsumed += t.messages
		if t.messages > 0 {
			s.Consumers = append(s.Consumers, remoting.Backlog{Group: group, Topic: name, Messages: t.messages})
		}
	})
	b.countLeftInLanes(s)
	s.Consumers, s.Unread = largest(s.Consumers), largest(b.unread(consumed))
	for _, g := range b.jobs.DeadLetterGroups() {
		s.DeadLetters += g.Messages
	}
}

// countUnbegun counts the messages of lite topics that no lite group has begun to read.
func (b *Broker) countUnbegun(s *remoting.DrainStatus) {
	backlogs, err := b.lite.Unbegun()
	if err != nil {
		s.Unconsumed++ // the drain must not end on an unknown number
		s.Problem = err.Error()
	}
	for _, backlog := range backlogs {
		s.Unconsumed += backlog.Messages
	}
	s.Consumers = append(s.Consumers, backlogs...)
}

// countLeftInLanes counts what lanes have left and their lag does not show, such as topics that only their base reads.
func (b *Broker) countLeftInLanes(s *remoting.DrainStatus) {
	if s.Unconsumed > 0 {
		return
	}
	for _, l := range b.lanes.List(lane.Query{Count: true}).Lanes {
		if l.Waiting > 0 || l.More || l.State == lane.Closing {
			s.Unconsumed += max(1, l.Waiting)
			s.Consumers = append(s.Consumers, remoting.Backlog{Group: l.Group, Lane: l.Name, Messages: l.Waiting})
		}
	}
}

// unread returns the topics with messages that are not consumed here, and that a drain does not move.
func (b *Broker) unread(consumed map[string]bool) (list []remoting.Backlog) {
	for _, name := range b.store.QueueTopics() {
		_, derived := topic.GroupOf(name)
		own := b.topics.CheckChange(name) != nil && name != message.TopicTransCheckMax
		if consumed[name] || derived || own {
			continue
		}
		var n int64
		for _, q := range b.store.Queues(name) {
			n += q.Max() - q.Min()
		}
		if n > 0 {
			list = append(list, remoting.Backlog{Topic: name, Messages: n})
		}
	}
	return list
}

func largest(list []remoting.Backlog) []remoting.Backlog {
	slices.SortFunc(list, func(a, b remoting.Backlog) int {
		return cmp.Or(cmp.Compare(b.Messages, a.Messages), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group))
	})
	return list[:min(len(list), maxBacklogs)]
}

// queuesToDrain returns the queues that hold parked messages or dead letters.
func (b *Broker) queuesToDrain() (queues []transfer.Queue) {
	if b.park.Count() > 0 {
		queues = append(queues, b.parkedQueue(b.store.Queue([]byte(message.TopicParked), 0)))
	}
	for _, g := range b.jobs.DeadLetterGroups() {
		for _, q := range b.store.Queues(message.PrefixDLQ + g.Group) {
			if g.Messages > 0 {
				queues = append(queues, b.deadLetterQueue(g.Group, q.QueueID()))
			}
		}
	}
	return queues
}

func (b *Broker) parkedQueue(q *store.ConsumeQueue) transfer.Queue {
	return transfer.Queue{
		Name: message.TopicParked,
		Each: func(from int64, visit func(*message.View) error) error {
			return b.park.Each(q.Search(from), func(_ park.Parked, v *message.View) error {
				if v.Size == 0 {
					return nil // it is unreadable, and stays until an operator drops it
				}
				return visit(v)
			})
		},
		Handled: func(offsets []int64) error {
			for _, offset := range offsets {
				b.park.MarkMoved(q.Search(offset))
			}
			return b.jobs.Save()
		},
	}
}

func (b *Broker) deadLetterQueue(group string, queueID int32) transfer.Queue {
	return transfer.Queue{
		Name: fmt.Sprintf("%s%s@%d", message.PrefixDLQ, group, queueID),
		Each: func(from int64, visit func(*message.View) error) error {
			start := bulk.Position{QueueID: queueID, CommitLogOffset: from}
			_, err := b.jobs.EachDeadLetter(context.Background(), group, bulk.Selection{}, start, func(v *message.View) error {
				if v.QueueID != queueID {
					return nil
				}
				return visit(v)
			})
			return err
		},
		Handled: b.jobs.MarkMoved,
	}
}
