package admin

import (
	"context"
	"fmt"

	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/remoting"
)

// TopicAttributes lists the attributes of a topic on the brokers in its route.
func (c *Client) TopicAttributes(ctx context.Context, topic string) ([]attribute.Setting, error) {
	all := make(attribute.ByBroker)
	err := c.eachOfTopic(ctx, topic, func(b Broker) error {
		config, err := c.oneTopicConfig(ctx, b, topic)
		if config != nil {
			all[b.Name] = config.Attributes
		}
		return err
	})
	return all.Settings(), err
}

// SetGroupAttributes changes attributes of a group on every broker. It wraps ErrNotFound if no broker knows the group.
func (c *Client) SetGroupAttributes(ctx context.Context, group string, values attribute.Values) error {
	configs, _, err := c.allGroupConfigs(ctx)
	if err != nil {
		return err
	}
	if configs[group] == nil {
		return fmt.Errorf("admin: group %q: %w", group, ErrNotFound)
	}
	return c.PutGroupWith(ctx, group, values, func(*remoting.SubscriptionGroupConfig) {})
}
