package control

import (
	"context"
	"fmt"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
)

// An Owner is a topic or else a group, as the owner of attributes.
type Owner struct {
	Topic string `json:"topic,omitempty"`
	Group string `json:"group,omitempty"`
}

// String returns the kind and the name.
func (o Owner) String() string {
	if o.Topic != "" {
		return fmt.Sprintf("topic %q", o.Topic)
	}
	return fmt.Sprintf("group %q", o.Group)
}

func (o Owner) kinds() attribute.Kinds {
	if o.Topic != "" {
		return topic.Attributes()
	}
	return subscription.Attributes()
}

// Attributes lists the attributes of a topic or a group.
func (c *Control) Attributes(_ context.Context, of Owner) ([]attribute.Setting, error) {
	return onBroker(c, func(b *broker.Broker) ([]attribute.Setting, error) {
		if config := b.TopicConfig(of.Topic); config != nil {
			return attribute.ByBroker{"": config.Attributes}.Settings(), nil
		}
		if config := b.GroupConfig(of.Group); config != nil {
			return attribute.ByBroker{"": config.Attributes}.Settings(), nil
		}
		return nil, fmt.Errorf("%s: %w", of, ErrNotFound)
	})
}

// SetAttributes changes attributes of a topic or a group that exists, and keeps the others. An empty value removes one.
func (c *Control) SetAttributes(ctx context.Context, of Owner, values attribute.Values) error {
	b, err := c.live()
	if err != nil {
		return err
	}
	if err := of.kinds().CheckRemovals(values); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	switch {
	case b.TopicConfig(of.Topic) != nil:
		_, err = c.putTopic(ctx, of.Topic, 0, values)
	case b.GroupConfig(of.Group) != nil:
		_, err = c.putGroup(ctx, of.Group, nil, nil, values)
	default:
		err = fmt.Errorf("%s: %w", of, ErrNotFound)
	}
	return err
}
