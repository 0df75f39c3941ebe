package broker

import (
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/clock"
)

// PreviewGroup returns a consumer group, or the one that its first use would create, or nil.
func (b *Broker) PreviewGroup(name []byte) *subscription.Config { return b.groups.Preview(name) }

// FindGroup returns a consumer group, which it creates if the configuration allows that, or nil.
func (b *Broker) FindGroup(name []byte) *subscription.Config { return b.groups.Find(name) }

// PopTime returns when a message was popped, if the group has it in flight.
func (b *Broker) PopTime(group, topic string, queueID int32, offset int64) (popTime int64, ok bool) {
	if popTime, ok = b.lite.Flight(group, topic, offset); ok {
		return popTime, true
	}
	return b.pops.PopTime(pop.Key{Group: group, Topic: topic, QueueID: queueID}, offset)
}

// SetRenewer lets the proxy in this process keep popped messages invisible.
func (b *Broker) SetRenewer(r pop.Renewer) {
	b.pops.SetRenewer(r)
	b.lite.SetRenewer(r)
}

// Clock returns the message clock.
func (b *Broker) Clock() clock.Clock { return b.opts.Clock }
