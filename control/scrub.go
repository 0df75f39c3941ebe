package control

import "github.com/wheelmq/wheelmq/broker"

// Scrub returns the progress of the scrub and the damage that the store holds.
func (c *Control) Scrub() (broker.ScrubStatus, error) {
	return onBroker(c, func(b *broker.Broker) (broker.ScrubStatus, error) { return b.Scrub(), nil })
}

// StartScrub begins a pass over the whole store, in place of a running one.
func (c *Control) StartScrub() (broker.ScrubStatus, error) {
	return onBroker(c, func(b *broker.Broker) (broker.ScrubStatus, error) { return b.StartScrub(), nil })
}
