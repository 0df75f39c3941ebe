package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/model/amend"
	"github.com/wheelmq/wheelmq/internal/text/plural"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// SetConfig changes keys of a running broker (UPDATE_BROKER_CONFIG, 25). It returns the broker's remark, in which
// WheelMQ names the keys that do not take effect at once.
func (c *Client) SetConfig(ctx context.Context, b Broker, pairs []config.Pair) (remark string, err error) {
	var body strings.Builder
	for _, p := range pairs {
		body.WriteString(p.Line())
	}
	reply, err := c.ask(ctx, b.Addr, remoting.UpdateBrokerConfig, nil, []byte(body.String()))
	if err != nil {
		return "", fmt.Errorf("admin: configure %s: %w", b.Name, err)
	}
	return reply.Remark, nil
}

// PutGroup creates or changes a group on every broker (UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, 200). change receives
// the broker's current settings, or else those on another broker, or else the defaults.
func (c *Client) PutGroup(ctx context.Context, name string, change func(*remoting.SubscriptionGroupConfig)) error {
	return c.PutGroupWith(ctx, name, nil, change)
}

// PutGroupWith is PutGroup with new values of attributes.
func (c *Client) PutGroupWith(ctx context.Context, name string, values attribute.Values, change func(*remoting.SubscriptionGroupConfig)) error {
	brokers, err := c.anyBroker(ctx)
	if err != nil {
		return err
	}
	current, model := make(map[string]remoting.SubscriptionGroupConfig), remoting.DefaultSubscriptionGroupConfig(name)
	for _, b := range brokers {
		group, err := c.groupOn(ctx, b, name)
		if err != nil {
			return err
		}
		if group != nil {
			model = *group
			current[b.Name] = model
		}
	}
	return inTurn(brokers, func(b Broker) error {
		group, exists := current[b.Name]
		if !exists {
			group = model
		}
		body := amend.Group(group, exists, values, change)
		_, err := c.ask(ctx, b.Addr, remoting.UpdateAndCreateSubscriptionGroup, nil, body)
		return failedOn(b, "group", name, err)
	})
}

// groupOn returns a group as one broker has it, or nil. The caller may change the result.
func (c *Client) groupOn(ctx context.Context, b Broker, name string) (group *remoting.SubscriptionGroupConfig, err error) {
	if c.isLocal(b.Addr) && c.opts.Local.Group != nil {
		err = json.Unmarshal(jsonBody(c.opts.Local.Group(name)), &group) // a deep copy
		return group, err
	}
	groups, err := c.groupConfigs(ctx, []Broker{b})
	if groups[name] == nil {
		return nil, err
	}
	return &groups[name].SubscriptionGroupConfig, nil
}

// CheckDeletion refuses a group with members, whose next heartbeat would create it again.
func (g *Group) CheckDeletion() error {
	if len(g.Members) > 0 {
		return fmt.Errorf("%s has %s online: stop the consumers first", g.Name, plural.Count(len(g.Members), "member"))
	}
	return nil
}

// DeleteGroup deletes a group with its offsets, retries and dead letters on every broker
// (DELETE_SUBSCRIPTIONGROUP, 207).
func (c *Client) DeleteGroup(ctx context.Context, name string) error {
	brokers, err := c.anyBroker(ctx)
	if err != nil {
		return err
	}
	if err := c.refuseBusyLanes(ctx, name); err != nil {
		return err
	}
	// The topics go first, so that the command can be repeated after a failure.
	for _, topic := range []string{message.PrefixRetry + name, message.PrefixDLQ + name} {
		if err := c.DeleteTopic(ctx, topic); err != nil && !errors.Is(err, ErrNotFound) {
			return err
		}
	}
	request := &remoting.DeleteSubscriptionGroupRequest{GroupName: name, CleanOffset: true}
	return inTurn(brokers, func(b Broker) error {
		_, err := c.askSlow(ctx, b.Addr, remoting.DeleteSubscriptionGroup, request, deleteWait)
		return failedOn(b, "group", name, err)
	})
}
