package broker

import (
	"context"
	"iter"

	"github.com/wheelmq/wheelmq/broker/timer"
)

// NamedTimers lists and changes replaceable and recurring messages; see timer.Service.
type NamedTimers interface {
	Names(topic, keyPrefix string) iter.Seq[timer.Named]
	ChangeNamed(ctx context.Context, topic, key string, c timer.NamedChange) (timer.Named, error)
	EndNamed(ctx context.Context, topic, key string) error
}

// ListNamed returns a page of named timers; see timer.Service.ListNames.
func (b *Broker) ListNamed(ctx context.Context, q timer.NameQuery) (timer.NamePage, error) {
	return b.timer.ListNames(ctx, q)
}

// FindNamed returns the named timers with a key, in one topic or in all; see timer.Service.FindNamed.
func (b *Broker) FindNamed(topic, key string) ([]timer.Named, error) {
	return b.timer.FindNamed(topic, key)
}

// NamedTimers returns the broker's named timers.
func (b *Broker) NamedTimers() NamedTimers { return b.timer }
