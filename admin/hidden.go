package admin

import (
	"context"
	"maps"
	"math"
	"strconv"

	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// Hidden returns the topic and the store time of a message that is purged or past its topic's reserve.time, while a broker
// still has its record. Otherwise, and for a user who may not ask, topic is "".
func (c *Client) Hidden(ctx context.Context, id string) (topic string, storeMs int64, err error) {
	brokers, err := c.anyBroker(ctx)
	if err != nil {
		return "", 0, err
	}
	for _, b := range brokers {
		reply, err := c.askIndex(ctx, b, remoting.IndexHidden, message.TopicDedup, id)
		if err != nil {
			return "", 0, err
		} else if reply == nil {
			continue
		}
		if name, ok := reply.Ext.Get(remoting.FieldHiddenTopic); ok {
			stored, _ := reply.Ext.Get(remoting.FieldHiddenStoreMs)
			storeMs, err = strconv.ParseInt(string(stored), 10, 64)
			return string(name), storeMs, err
		}
	}
	return "", 0, nil
}

// HiddenIn is Hidden for the message of one topic, or of any topic if only is "".
func (c *Client) HiddenIn(ctx context.Context, id, only string) (topic string, storeMs int64, err error) {
	topic, storeMs, err = c.Hidden(ctx, id)
	if topic == "" || only == "" || topic == only {
		return topic, storeMs, err
	}
	return c.Hidden(ctx, id+" "+only) // an older broker finds nothing this way
}

// WhyOrphaned returns why a waiting message of a topic will be parked when it is due. It returns "" if it will not, for
// RocketMQ, and for a user who may not ask.
func (c *Client) WhyOrphaned(ctx context.Context, b Broker, topic string, waiting *Message) (reason string, err error) {
	reply, err := c.askIndex(ctx, b, remoting.IndexOrphaned, topic, waiting.OffsetMsgID)
	if reply == nil {
		return "", err
	}
	text, _ := reply.Ext.Get(remoting.FieldOrphaned)
	return string(text), nil
}

// Waits asks a broker whether a delayed record of a topic is still pending. known is false if the broker does not say.
func (c *Client) Waits(ctx context.Context, b Broker, topic string, waiting *Message) (waits, known bool, err error) {
	reply, err := c.askIndex(ctx, b, remoting.IndexWaits, topic, waiting.OffsetMsgID)
	if reply == nil {
		return false, false, err
	}
	text, known := reply.Ext.Get(remoting.FieldWaits)
	return string(text) == "true", known, nil
}

// Ending returns the record that has cancelled or replaced a delayed record, or nil if the broker names none.
func (c *Client) Ending(ctx context.Context, b Broker, waiting *Message) (*Message, error) {
	reply, err := c.askIndex(ctx, b, remoting.IndexEnding, waiting.Origin(), waiting.OffsetMsgID)
	if reply == nil {
		return nil, err
	}
	found, err := messagesOf(reply.Body, b.Name)
	if len(found) == 0 || found[0].Topic != message.TopicTimer { // another kind of broker takes the ID for a message key
		return nil, err
	}
	return &found[0], err
}

// askIndex sends a QUERY_MESSAGE of one of WheelMQ's own index types. The reply is nil if the broker has no answer, or
// the user may not ask.
func (c *Client) askIndex(ctx context.Context, b Broker, indexType, topic, id string) (*remoting.Command, error) {
	request := &remoting.QueryMessageRequest{Topic: topic, Key: id, MaxNum: 1, EndTimestamp: math.MaxInt64, IndexType: indexType}
	reply, err := c.ask(ctx, b.Addr, remoting.QueryMessage, request, nil)
	return reply, unless(err, remoting.QueryNotFound, remoting.NoPermission)
}

// inheritable returns a broker's topic as a model for another one. It leaves out a reserve.time that has no effect there,
// because the copy would put the attribute into force.
func (c *Client) inheritable(ctx context.Context, from Broker, topic remoting.TopicConfig) (remoting.TopicConfig, error) {
	if topic.Attributes[attribute.ReserveTime] == "" {
		return topic, nil
	}
	stats, err := c.statsOf(ctx, from, topic.TopicName)
	if stats.Retention == nil || stats.Retention.Dormant {
		topic.Attributes = maps.Clone(topic.Attributes)
		delete(topic.Attributes, attribute.ReserveTime)
	}
	return topic, err
}
