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

// onMaster is onBroker for a change.
func onMaster[T any](c *Control, do func(b *broker.Broker) (T, error)) (T, error) {
	return onBroker(c, func(b *broker.Broker) (none T, _ error) {
		if err := b.Member().Refusal(); err != nil {
			return refused(none, err)
		}
		return do(b)
	})
}

func refused[T any](result T, err error) (T, error) {
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return result, err
}

// changeMaster is onMaster for a change without a result.
func (c *Control) changeMaster(do func(b *broker.Broker) error) error {
	_, err := onMaster(c, func(b *broker.Broker) (any, error) { return nil, do(b) })
	return err
}
