package broker

import (
	"github.com/wheelmq/wheelmq/broker/internal/consume/lanes"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/metrics"
)

func (b *Broker) assembleLanes() error {
	o := b.opts
	b.lanes = lanes.New(lanes.Options{
		Store: b.store, Appender: b.appender, Park: b.park, Topics: b.topics, Groups: b.groups,
		Clients: b.clients, Offsets: b.offsets, Pops: b.pops, Polls: b.polls, DelayedIn: b.delayedIn,
		Clock: o.Clock, WireClock: o.WireClock, Standby: o.Standby, Log: o.Log.WithField("part", "lanes"),
	})
	b.modes.Inherit(b.lanes.BaseOf)
	o.Health.Register("lanes", b.lanes.Check)
	b.add(service{
		name: "lanes", start: b.lanes.Start, close: b.lanes.Close, promote: b.lanes.Promote, settle: b.lanes.Settle,
		holds: held{stageLeftInLane: b.countLeftInLanes},
		hears: message.PrefixRetry, arrived: b.lanes.Arrived, pin: pinOf(b.lanes.Pinned, "the state of a lane"), decides: b.lanes.DeciderFor,
	})
	return metrics.Register(o.Metrics, "lanes", b.lanes.Table())
}
