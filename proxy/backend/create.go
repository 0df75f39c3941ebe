package backend

import (
	"context"

	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// DefaultQueues is the number of queues that RocketMQ's producers ask for in a new topic.
const DefaultQueues = 4

// Provisional returns the route that Create would give a topic: it spans the brokers that create topics.
func (c *Cluster) Provisional(ctx context.Context, name string) (*Topic, error) {
	template, err := c.Topic(ctx, message.TopicAutoCreate)
	if HasCode(err, remoting.TopicNotExist) {
		return nil, NoRoute(name)
	}
	if err != nil {
		return nil, err
	}
	t := &Topic{Name: name, Type: Mixed, Provisional: true}
	for _, share := range template.Shares {
		if queues := min(share.WriteQueues, DefaultQueues); queues > 0 && share.perm&permInherit != 0 {
			t.add(Share{Broker: share.Broker, IDs: share.IDs, ReadQueues: queues, WriteQueues: queues, perm: permRead | permWrite})
		}
	}
	if len(t.Shares) == 0 {
		return nil, NoRoute(name)
	}
	return t, nil
}

// Create makes a provisional topic real. Where the topic exists by now it keeps its configuration.
func (c *Cluster) Create(ctx context.Context, from *Client, provisional *Topic, messageType string) (*Topic, error) {
	c.creating.Lock()
	defer c.creating.Unlock()
	name := provisional.Name
	for _, share := range provisional.Shares {
		_, err := share.Broker.topic(ctx, name)
		if HasCode(err, remoting.TopicNotExist) {
			err = Call(ctx, share.Broker, from, remoting.UpdateAndCreateTopic, &remoting.CreateTopicRequest{
				Topic: name, DefaultTopic: message.TopicAutoCreate, Perm: share.perm, TopicFilterType: "SINGLE_TAG",
				ReadQueueNums: share.ReadQueues, WriteQueueNums: share.WriteQueues,
				Attributes: "+" + typeAttribute + "=" + messageType,
			}, nil)
		}
		if err != nil {
			return nil, err
		}
	}
	c.Invalidate(name)
	t, err := c.Reload(ctx, nil, name)
	if HasCode(err, remoting.TopicNotExist) || (err == nil && len(t.Shares) < len(provisional.Shares)) {
		// Some registration has not reached the name server yet.
		c.Invalidate(name)
		return &Topic{Name: name, Type: messageType, Shares: provisional.Shares}, nil
	}
	return t, err
}
