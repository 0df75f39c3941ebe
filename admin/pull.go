package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/internal/model/provenance"
	"github.com/wheelmq/wheelmq/remoting"
)

// toolsGroup exists on every broker and may read system topics.
const toolsGroup = "TOOLS_CONSUMER"

// Bits of a pull's sysFlag.
const (
	pullSuspend      = 1 << 1
	pullSubscription = 1 << 2
)

// pullBatch is how many messages one pull asks for.
const pullBatch = 32

// Filter selects messages. The zero value takes all.
type Filter struct {
	SQL  bool
	Text string // tags as "a || b", or an SQL92 expression
	Key  string // if set, one of the message's keys
	Once bool   // leaves out the copies that a lane has handed over
}

// narrow compares the messages' keys, and the text of their tags. A broker compares only the hashes of tags.
func (f Filter) narrow(list []Message) []Message {
	if f.Once {
		list = slices.DeleteFunc(list, func(m Message) bool { return provenance.HandedTo(m.Topic, m.Properties) != "" })
	}
	if f.Key != "" {
		list = slices.DeleteFunc(list, func(m Message) bool { return !hasKey(m.Keys, f.Key) })
	}
	tags := filter.Split(f.Text)
	if f.SQL || len(tags) == 0 || slices.Contains(tags, "*") {
		return list
	}
	return slices.DeleteFunc(list, func(m Message) bool { return !slices.Contains(tags, m.Tags) })
}

// Pull is one read from a queue.
type Pull struct {
	Topic  string
	Queue  Queue
	From   int64 // queue offset
	Filter Filter
	Wait   time.Duration // how long to wait if there are no messages
}

// Pulled is the result of a Pull.
type Pulled struct {
	Messages []Message
	Next     int64 // offset of the next pull
	Min, Max int64 // of the queue
}

// Pull reads messages without being a consumer: no offset is committed (PULL_MESSAGE, 11).
func (c *Client) Pull(ctx context.Context, broker Broker, p Pull) (Pulled, error) {
	got, err := c.pullStored(ctx, broker, p)
	got.Messages = c.decompressed(got.Messages)
	return got, err
}

func (c *Client) pullStored(ctx context.Context, broker Broker, p Pull) (Pulled, error) {
	kind, text := "TAG", cmp.Or(p.Filter.Text, "*")
	if p.Filter.SQL {
		kind = "SQL92"
	}
	request := &remoting.PullMessageRequest{
		ConsumerGroup: []byte(toolsGroup), Topic: []byte(p.Topic), QueueID: p.Queue.ID, QueueOffset: p.From, MaxMsgNums: pullBatch,
		SysFlag: pullSubscription, SuspendTimeoutMillis: p.Wait.Milliseconds(), Subscription: []byte(text), ExpressionType: []byte(kind),
	}
	if p.Wait > 0 {
		request.SysFlag |= pullSuspend
	}
	reply, err := c.exchangeHeld(ctx, broker.Addr, remoting.PullMessage, request, nil, p.Wait)
	if err != nil {
		return Pulled{}, err
	}
	switch reply.Code {
	case remoting.Success, remoting.PullNotFound, remoting.PullRetryImmediately, remoting.PullOffsetMoved:
	default:
		return Pulled{}, &remoting.Error{Code: reply.Code, Remark: firstLine(reply.Remark)}
	}
	var head remoting.PullMessageResponse
	if err := remoting.DecodeHeader(&reply.Ext, &head); err != nil {
		return Pulled{}, fmt.Errorf("admin: decode the header of a pull: %w", err)
	}
	got := Pulled{Next: head.NextBeginOffset, Min: head.MinOffset, Max: head.MaxOffset}
	if reply.Code == remoting.Success {
		got.Messages, err = messagesOf(reply.Body, broker.Name)
		got.Messages = p.Filter.narrow(got.Messages)
	}
	return got, err
}
