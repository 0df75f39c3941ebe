package admin

import (
	"context"

	"github.com/wheelmq/wheelmq/remoting"
)

// Flight describes a popped message that is not acknowledged.
type Flight struct {
	PopMs int64 `json:"popMs"` // Unix milliseconds
	DueMs int64 `json:"dueMs"` // when it is visible again
}

// Replaced reports whether the queue offset of a message now belongs to another one, or to none yet, because its topic
// was made anew.
func (c *Client) Replaced(ctx context.Context, b Broker, m *Message) (bool, error) {
	request := &remoting.QueryConsumeQueueRequest{Topic: m.Topic, QueueID: m.QueueID, Index: m.QueueOffset, Count: 1}
	var got struct {
		QueueData []struct {
			LogOffset int64 `json:"physicOffset"`
		} `json:"queueData"`
		Max int64 `json:"maxQueueIndex"`
	}
	if err := c.read(ctx, b.Addr, remoting.QueryConsumeQueue, request, &got); err != nil {
		return false, err
	}
	if len(got.QueueData) == 0 {
		return got.Max <= m.QueueOffset, nil
	}
	return got.QueueData[0].LogOffset != m.CommitLogOffset, nil
}

// Flight reports whether a message is in flight for a group (QUERY_CONSUME_QUEUE, 321). known is false for RocketMQ,
// which does not report it.
func (c *Client) Flight(ctx context.Context, b Broker, group string, m *Message) (f Flight, inFlight, known bool, err error) {
	request := &remoting.QueryConsumeQueueRequest{Topic: m.Topic, QueueID: m.QueueID, Index: m.QueueOffset, Count: 1, ConsumerGroup: group}
	var got struct {
		QueueData []struct {
			Pop *struct {
				PopMs int64 `json:"popTime"`
				DueMs int64 `json:"invisibleUntil"`
			} `json:"popInFlight"`
		} `json:"queueData"`
		Known bool `json:"popInFlightKnown"`
	}
	if err := c.read(ctx, b.Addr, remoting.QueryConsumeQueue, request, &got); err != nil {
		return f, false, false, err
	}
	if len(got.QueueData) == 0 || got.QueueData[0].Pop == nil {
		return f, false, got.Known, nil
	}
	return Flight(*got.QueueData[0].Pop), true, true, nil
}
