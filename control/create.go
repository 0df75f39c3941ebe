package control

import (
	"context"
	"fmt"
	"strings"

	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// readWrite is the permission of an ordinary topic.
const readWrite = 6

// CreateTopic creates a topic with the given number of read and write queues, or changes that number.
func (c *Control) CreateTopic(ctx context.Context, name string, queues int) error {
	return c.CreateTypedTopic(ctx, name, queues, "")
}

// CreateTypedTopic is CreateTopic with a message.type, such as DELAY. An empty type changes nothing.
func (c *Control) CreateTypedTopic(ctx context.Context, name string, queues int, messageType string) error {
	req := remoting.CreateTopicRequest{
		Topic: name, DefaultTopic: message.TopicAutoCreate, ReadQueueNums: int32(queues), WriteQueueNums: int32(queues),
		Perm: readWrite, TopicFilterType: "SINGLE_TAG",
	}
	if strings.ContainsAny(messageType, ",=") {
		return fmt.Errorf("%w: message type %q", ErrInvalid, messageType)
	}
	if messageType != "" {
		req.Attributes = "+message.type=" + messageType
	}
	var ext remoting.ExtWriter
	remoting.EncodeHeader(&ext, &req)
	return c.call(ctx, fmt.Sprintf("create topic %q", name), remoting.UpdateAndCreateTopic, &ext, nil)
}

// CreateGroup creates or replaces a subscription group that retries a message maxRetry times.
func (c *Control) CreateGroup(ctx context.Context, name string, maxRetry int) error {
	return c.createGroup(ctx, name, maxRetry, false)
}

// CreateOrderedGroup is CreateGroup with consumeMessageOrderly, which gRPC consumers of FIFO topics need.
func (c *Control) CreateOrderedGroup(ctx context.Context, name string, maxRetry int) error {
	return c.createGroup(ctx, name, maxRetry, true)
}

func (c *Control) createGroup(ctx context.Context, name string, maxRetry int, ordered bool) error {
	config := remoting.DefaultSubscriptionGroupConfig(name)
	config.RetryMaxTimes, config.ConsumeMessageOrderly = int32(maxRetry), ordered
	body, err := fastjson.Marshal(config)
	if err != nil {
		return fmt.Errorf("control: %w", err)
	}
	return c.call(ctx, fmt.Sprintf("create group %q", name), remoting.UpdateAndCreateSubscriptionGroup, nil, body)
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
