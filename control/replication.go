package control

import (
	"context"
	"fmt"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/replica"
)

// Replication returns the broker's view of its group.
func (c *Control) Replication() (replica.Status, error) {
	return onBroker(c, func(b *broker.Broker) (replica.Status, error) { return b.Member().Status(), nil })
}

// Promote makes the broker the master of its group. The error wraps ErrRefused.
func (c *Control) Promote(ctx context.Context, change replica.Change) (replica.Status, error) {
	return onBroker(c, func(b *broker.Broker) (replica.Status, error) { return refused(b.Member().Promote(ctx, change)) })
}

// Demote makes the broker a slave. The error wraps ErrRefused.
func (c *Control) Demote(ctx context.Context, change replica.Change) (replica.Status, error) {
	return onBroker(c, func(b *broker.Broker) (replica.Status, error) { return refused(b.Member().Demote(ctx, change)) })
}

// master returns the running broker if it may change messages.
func (c *Control) master() (*broker.Broker, error) {
	b, err := c.live()
	if err != nil {
		return nil, err
	}
	return refused(b, b.Member().Refusal())
}

// onMaster is onBroker for a change.
func onMaster[T any](c *Control, do func(b *broker.Broker) (T, error)) (result T, err error) {
	if _, err := c.master(); err != nil {
		return result, err
	}
	return onBroker(c, do)
}

func refused[T any](result T, err error) (T, error) {
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return result, err
}
