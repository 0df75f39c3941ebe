package control

import (
	"cmp"
	"context"
	"fmt"

	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/model/amend"
	"github.com/wheelmq/wheelmq/remoting"
)

// newTopicQueues is the number of queues that RocketMQ's producers ask for.
const newTopicQueues = 4

var verbIfExists = map[bool]string{false: "create", true: "change"}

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
	b, err := c.live()
	if err != nil {
		return ChangedTopic{}, err
	}
	current := b.TopicConfig(name)
	config := cmp.Or(current, new(remoting.NewTopicConfig(name, newTopicQueues)))
	req, body, err := amend.Topic(config, current != nil, values, int32(queues))
	if err != nil {
		return ChangedTopic{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	changed := ChangedTopic{Topic: name, Queues: req.ReadQueueNums, Hidden: b.StoredIn(name, req.ReadQueueNums, config.ReadQueueNums)}
	var ext remoting.ExtWriter
	remoting.EncodeHeader(&ext, &req)
	return changed, c.call(ctx, fmt.Sprintf("%s topic %q", verbIfExists[current != nil], name), remoting.UpdateAndCreateTopic, &ext, body)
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
	b, err := c.live()
	if err != nil {
		return 0, err
	}
	current := b.GroupConfig(name)
	config := cmp.Or(current, new(remoting.DefaultSubscriptionGroupConfig(name)))
	retries := *cmp.Or(maxRetry, &config.RetryMaxTimes)
	body := amend.Group(*config, current != nil, values, func(g *remoting.SubscriptionGroupConfig) {
		g.RetryMaxTimes = retries
		g.ConsumeMessageOrderly = *cmp.Or(ordered, &g.ConsumeMessageOrderly)
	})
	what := fmt.Sprintf("%s group %q", verbIfExists[current != nil], name)
	return retries, c.call(ctx, what, remoting.UpdateAndCreateSubscriptionGroup, nil, body)
}

// call sends a request to the broker and returns a refusal as an error.
func (c *Control) call(ctx context.Context, what string, code int32, ext *remoting.ExtWriter, body []byte) error {
	b, err := c.live()
	if err != nil {
		return err
	}
	reply, err := b.Call(ctx, code, ext, body)
	if err != nil {
		return err
	}
	if reply.Code != remoting.Success {
		return fmt.Errorf("%s: %w", what, refusal(reply))
	}
	return nil
}

// refusal converts an unsuccessful response to an error.
func refusal(reply *remoting.Command) error {
	why := ErrInvalid
	switch reply.Code {
	case remoting.SystemBusy, remoting.ServiceNotAvailable, remoting.FlushDiskTimeout, remoting.FlushSlaveTimeout:
		why = ErrRefused
	}
	return fmt.Errorf("%w: %s (%d): %s", why, remoting.ResponseCodeName(reply.Code), reply.Code, reply.Remark)
}
