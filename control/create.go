package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/remoting"
)

// CreateTopic creates a topic with the given number of read and write queues, or changes that number.
func (c *Control) CreateTopic(ctx context.Context, name string, queues int) error {
	return c.CreateTypedTopic(ctx, name, queues, "")
}

// CreateTypedTopic is CreateTopic with a message.type, such as DELAY. An empty type changes nothing.
func (c *Control) CreateTypedTopic(ctx context.Context, name string, queues int, messageType string) error {
	_, err := c.PutTopic(ctx, name, queues, messageType)
	return err
}

// ChangedTopic is the result of PutTopic.
type ChangedTopic struct {
	Topic  string `json:"topic"`
	Queues int32  `json:"queues"`           // that consumers read
	Hidden int64  `json:"hidden,omitempty"` // messages in the queues that they no longer read
}

// PutTopic creates or changes a topic. 0 queues and an empty type keep what it has, like all its other settings. A new
// topic has 4 queues by default.
func (c *Control) PutTopic(ctx context.Context, name string, queues int, messageType string) (ChangedTopic, error) {
	if messageType == "" {
		return c.putTopic(ctx, name, queues, nil)
	}
	return c.putTopic(ctx, name, queues, attribute.Values{"message.type": messageType})
}

func (c *Control) putTopic(ctx context.Context, name string, queues int, values attribute.Values) (ChangedTopic, error) {
	return onBroker(c, func(b *broker.Broker) (_ ChangedTopic, err error) {
		change, changed := admin.TopicChange{Queues: int32(queues), Attributes: values}, ChangedTopic{Topic: name}
		if current := b.TopicConfig(name); current != nil {
			changed.Queues = current.ReadQueueNums
		} else if queues == 0 {
			change.Queues = defaultQueues
		}
		changed.Queues = cmp.Or(change.Queues, changed.Queues)
		changed.Hidden, err = adminOf(b).ChangeTopic(ctx, name, change)
		return changed, refusal(err)
	})
}

// CreateGroup creates a subscription group that retries a message maxRetry times, or changes that number.
func (c *Control) CreateGroup(ctx context.Context, name string, maxRetry int) error {
	_, err := c.PutGroup(ctx, name, new(int32(maxRetry)), nil)
	return err
}

// CreateOrderedGroup is CreateGroup with consumeMessageOrderly, which gRPC consumers of FIFO topics need.
func (c *Control) CreateOrderedGroup(ctx context.Context, name string, maxRetry int) error {
	_, err := c.PutGroup(ctx, name, new(int32(maxRetry)), new(true))
	return err
}

// CreateLiteGroup is CreateOrderedGroup for a group that consumes the lite topics of a parent.
func (c *Control) CreateLiteGroup(ctx context.Context, name, parent string, maxRetry int) error {
	if parent == "" {
		return fmt.Errorf("%w: the lite group %q names no parent topic", ErrInvalid, name)
	}
	_, err := c.putGroup(ctx, name, new(int32(maxRetry)), new(true), attribute.Values{subscription.LiteParentAttribute: parent})
	return err
}

// PutGroup creates or changes a group and returns its number of retries. A nil argument keeps what the group has, like
// all its other settings.
func (c *Control) PutGroup(ctx context.Context, name string, maxRetry *int32, ordered *bool) (retries int32, err error) {
	return c.putGroup(ctx, name, maxRetry, ordered, nil)
}

func (c *Control) putGroup(ctx context.Context, name string, maxRetry *int32, ordered *bool, values attribute.Values) (int32, error) {
	return onBroker(c, func(b *broker.Broker) (retries int32, err error) {
		err = adminOf(b).PutGroupWith(ctx, name, values, func(g *remoting.SubscriptionGroupConfig) {
			retries = *cmp.Or(maxRetry, &g.RetryMaxTimes)
			g.RetryMaxTimes = retries
			g.ConsumeMessageOrderly = *cmp.Or(ordered, &g.ConsumeMessageOrderly)
		})
		return retries, refusal(err)
	})
}

// adminOf returns a client that hands RocketMQ's requests to a broker in this process, without a connection.
func adminOf(b *broker.Broker) *admin.Client {
	own := admin.Local{Broker: admin.Broker{Name: b.Config().BrokerName}, Call: b.Call, Topic: b.TopicConfig, Group: b.GroupConfig}
	return admin.New(admin.Options{Local: &own})
}

// refusal converts a *remoting.Error to ErrInvalid or ErrRefused, and keeps any other error.
func refusal(err error) error {
	reply, refused := errors.AsType[*remoting.Error](err)
	if !refused {
		return err
	}
	why := ErrInvalid
	switch reply.Code {
	case remoting.SystemBusy, remoting.ServiceNotAvailable, remoting.FlushDiskTimeout, remoting.FlushSlaveTimeout:
		why = ErrRefused
	}
	subject := strings.TrimSuffix(strings.TrimPrefix(err.Error(), "admin: "), reply.Error()) // such as `topic "T" on broker-a: `
	return fmt.Errorf("%s%w: %s (%d): %s", subject, why, remoting.ResponseCodeName(reply.Code), reply.Code, reply.Remark)
}
