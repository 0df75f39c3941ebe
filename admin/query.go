package admin

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// MaxFound limits the results of a query by key, for each broker.
const MaxFound = 64

// Index types of QUERY_MESSAGE.
const (
	indexUnique = "U"
	indexKey    = "K"
)

// IsOffsetID reports whether id can be an offset message id, whose port field has two leading zero bytes.
func IsOffsetID(id string) bool {
	_, _, err := message.ParseOffsetID(id)
	port := len(id) - 24
	return err == nil && id[port:port+4] == "0000"
}

// Stored finds the record that an offset message id names (VIEW_MESSAGE_BY_ID, 33), at whichever
// broker it is. ErrNotFound is wrapped when there is none.
func (c *Client) Stored(ctx context.Context, id string) (Message, error) {
	_, offset, err := message.ParseOffsetID(id)
	if err != nil {
		return Message{}, fmt.Errorf("admin: %w", err)
	}
	brokers, err := c.anyBroker(ctx)
	if err != nil {
		return Message{}, err
	}
	for _, b := range brokers {
		m, err := c.recordAt(ctx, b, offset)
		if err == nil && strings.EqualFold(m.OffsetMsgID, id) {
			return c.decompressed([]Message{m})[0], nil
		}
		if unless(err, remoting.SystemError) != nil {
			return Message{}, err
		}
	}
	return Message{}, fmt.Errorf("admin: message %s: no record is at its offset %d: %w", id, offset, ErrNotFound)
}

func (c *Client) recordAt(ctx context.Context, b Broker, offset int64) (Message, error) {
	reply, err := c.ask(ctx, b.Addr, remoting.ViewMessageByID, &remoting.ViewMessageRequest{Offset: offset}, nil)
	if err != nil {
		return Message{}, err
	}
	v, err := message.Parse(reply.Body)
	if err != nil {
		return Message{}, remoting.Errorf(remoting.SystemError, "no record begins at the offset %d", offset)
	}
	return StoredMessageOf(&v, b.Name), nil
}

// WithKey returns up to 64 messages of a topic with the key, oldest first.
func (c *Client) WithKey(ctx context.Context, topic, key string) ([]Message, error) {
	brokers, err := c.anyBroker(ctx)
	if err != nil {
		return nil, err
	}
	found, err := c.queryAt(ctx, brokers, topic, key, indexKey)
	return c.decompressed(found), err
}

// queryAt queries brokers by key (QUERY_MESSAGE, 12) and drops the hash collisions that RocketMQ returns.
func (c *Client) queryAt(ctx context.Context, brokers []Broker, topic, key, index string) ([]Message, error) {
	return c.queryUntil(ctx, brokers, topic, key, index, math.MaxInt64)
}

func (c *Client) queryUntil(ctx context.Context, brokers []Broker, topic, key, index string, endMs int64) ([]Message, error) {
	request := &remoting.QueryMessageRequest{
		Topic: topic, Key: key, MaxNum: MaxFound, EndTimestamp: endMs, IndexType: index, UniqueKey: index == indexUnique,
	}
	var list []Message
	err := inTurn(brokers, func(b Broker) error {
		reply, err := c.ask(ctx, b.Addr, remoting.QueryMessage, request, nil)
		if err != nil {
			return unless(err, remoting.QueryNotFound)
		}
		found, err := messagesOf(reply.Body, b.Name)
		list = append(list, found...)
		return err
	})
	list = slices.DeleteFunc(list, func(m Message) bool {
		if name, ok := strings.CutPrefix(key, message.TimerKeyPrefix); ok {
			return cmp.Or(m.Properties[message.PropertyTimerKey], m.Properties[message.PropertyTimerName]) != name
		}
		return m.Topic != topic || (index == indexUnique && m.MsgID != key) || (index == indexKey && !hasKey(m.Keys, key))
	})
	slices.SortFunc(list, func(a, b Message) int {
		return cmp.Or(cmp.Compare(a.StoreMs, b.StoreMs), cmp.Compare(a.CommitLogOffset, b.CommitLogOffset))
	})
	return list, err
}

// hasKey reports whether the space-separated KEYS contain key.
func hasKey(keys, want string) bool { return slices.Contains(message.SplitKeys(keys), want) }

// offsetAt returns the first queue offset stored at or after a time (SEARCH_OFFSET_BY_TIMESTAMP, 29).
func (c *Client) offsetAt(ctx context.Context, broker Broker, topic string, queueID int32, ms int64) (int64, error) {
	request := &remoting.SearchOffsetRequest{Timestamp: ms}
	request.Topic, request.QueueID = []byte(topic), queueID
	reply, err := c.ask(ctx, broker.Addr, remoting.SearchOffsetByTimestamp, request, nil)
	if err != nil {
		return 0, err
	}
	var head remoting.SearchOffsetResponse
	return head.Offset, remoting.DecodeHeader(&reply.Ext, &head)
}
