package admin

import (
	"context"
	"errors"
	"strings"

	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/remoting"
)

// noSuchQueue ends RocketMQ's remark for a queue that has never had a message.
const noSuchQueue = " is not exist!"

// Flight describes a popped message that is not acknowledged.
type Flight struct {
	Expiry remoting.Expiry // zero without a time to live
	PopMs  int64           `json:"popMs"` // Unix milliseconds
	DueMs  int64           `json:"dueMs"` // when it is visible again
	// Replaced is set, also for a message that is not in flight, if its queue offset now belongs to another message or
	// to none yet, because its topic was made anew.
	Replaced bool `json:"-"`
	// Acked and Deliveries are known for a message of a lite topic until the group's offset passes it. So is Acked
	// after an ordered pop.
	Acked      bool  `json:"-"`
	Deliveries int32 `json:"-"`
	// Skipped is set if the group may have missed the message because of inconsistent subscriptions.
	Skipped *finding.Skipped `json:"-"`
}

// Flight reports whether a message is in flight for a group (QUERY_CONSUME_QUEUE, 321). known is false for RocketMQ,
// which does not report it.
func (c *Client) Flight(ctx context.Context, b Broker, group string, m *Message) (f Flight, inFlight, known bool, err error) {
	request := &remoting.QueryConsumeQueueRequest{Topic: m.Topic, QueueID: m.QueueID, Index: m.QueueOffset, Count: 1, ConsumerGroup: group}
	got, err := c.units(ctx, b, request)
	if refusal, ok := errors.AsType[*remoting.Error](err); ok && strings.HasSuffix(refusal.Remark, noSuchQueue) {
		return Flight{Replaced: true}, false, false, nil
	}
	if err != nil {
		return f, false, false, err
	}
	if len(got.QueueData) == 0 {
		return Flight{Replaced: got.Max <= m.QueueOffset}, false, got.Known, nil
	}
	unit := got.QueueData[0]
	f.Replaced = unit.LogOffset != m.CommitLogOffset
	f.Expiry, f.Skipped = unit.Expiry, unit.Skipped
	f.Acked, f.Deliveries = unit.Acked, unit.Deliveries
	if unit.Pop == nil {
		return f, false, got.Known, nil
	}
	f.PopMs, f.DueMs = unit.Pop.PopMs, unit.Pop.DueMs
	return f, true, true, nil
}

// Passed reports whether a group's offset is past a record (QUERY_CONSUMER_OFFSET, 14). Unlike a lag, it covers hidden queues.
func (c *Client) Passed(ctx context.Context, b Broker, group string, m *Message) (bool, error) {
	request := &remoting.QueryConsumerOffsetRequest{ConsumerGroup: []byte(group), Topic: []byte(m.Topic), QueueID: m.QueueID}
	reply, err := c.ask(ctx, b.Addr, remoting.QueryConsumerOffset, request, nil)
	if err != nil {
		return false, unless(err, remoting.QueryNotFound, remoting.NoPermission)
	}
	var head remoting.QueryConsumerOffsetResponse
	err = remoting.DecodeHeader(&reply.Ext, &head)
	return head.Offset > m.QueueOffset, err
}

type queueUnits struct {
	QueueData []struct {
		LogOffset int64 `json:"physicOffset"`
		Pop       *struct {
			PopMs int64 `json:"popTime"`
			DueMs int64 `json:"invisibleUntil"`
		} `json:"popInFlight"`
		Expiry     remoting.Expiry  `json:"expiry"`
		Skipped    *finding.Skipped `json:"skipped"`
		Acked      bool             `json:"popAcked"`
		Deliveries int32            `json:"popDeliveries"`
	} `json:"queueData"`
	Max   int64 `json:"maxQueueIndex"`
	Known bool  `json:"popInFlightKnown"`
}

func (c *Client) units(ctx context.Context, b Broker, request *remoting.QueryConsumeQueueRequest) (got queueUnits, err error) {
	err = c.read(ctx, b.Addr, remoting.QueryConsumeQueue, request, &got)
	return got, err
}
