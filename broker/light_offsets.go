package broker

import (
	"github.com/wheelmq/wheelmq/broker/internal/consume/lightoffset"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/metrics"
)

// assembleLightOffsets creates the part of the offsets that belongs to light queues. The row "offsets" saves it too.
func (b *Broker) assembleLightOffsets() error {
	o := b.opts
	t := lightoffset.New(lightoffset.Options{Store: b.store, WireClock: o.WireClock, Log: o.Log, Standby: o.Standby})
	b.lightOffsets = t
	o.Health.Register("lightOffsets", t.Check)
	b.add(service{
		name: "lightOffsets", start: t.Start, close: t.Close, promote: t.Promote, hears: message.TopicLightOffsets, arrived: t.Arrived,
		pin: pinOf(t.Pinned, "the offsets of light queues"),
	})
	return metrics.Register(o.Metrics, "lightoffset",
		metrics.Gauge("wheelmq_light_offsets", "Consumer offsets in light queues and lite topics.", func() int64 { return int64(t.Len()) }))
}

// lightQuota implements processor.SendOptions.LightQuota.
func (b *Broker) lightQuota() (quota int64, limited bool) {
	c := b.live.Get()
	return c.MaxLmqConsumeQueueNum, c.EnableLmqQuota
}
