package broker

import (
	"context"
	"net/netip"

	"github.com/wheelmq/wheelmq/broker/internal/admit/dedup"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/homes"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

func (b *Broker) assembleDedup() (err error) {
	o := b.opts
	if b.dedup, err = dedup.New(dedup.Options{
		StoreHost: o.StoreHost, Store: b.store, Appender: b.appender, Topics: b.topics,
		Halves: func() dedup.Halves { return b.halves }, Groups: &b.cluster,
		Clock: o.Clock, WireClock: o.WireClock, Log: o.Log.WithField("part", "dedup"), Metrics: o.Metrics, Standby: o.Standby,
	}); err != nil {
		return err
	}
	b.closers = append(b.closers, b.dedup.Close)
	o.Health.Register("dedup", b.dedup.Check)
	b.add(service{
		name: "dedup", start: b.dedup.Start, close: b.dedup.Stop, save: b.dedup.Save, promote: b.dedup.Promote,
		hears: message.TopicDedup, arrived: b.dedup.Arrived, topics: b.dedup,
		pin: pinOf(b.dedup.Pinned, "dedup keys that are not saved yet"),
	})
	return nil
}

// Resend implements dedup.Groups.
func (c *cluster) Resend(ctx context.Context, frame []byte, from netip.AddrPort) (*remoting.Command, error) {
	return c.placement.Resend(ctx, frame, from)
}

// Placing implements dedup.Groups.
func (c *cluster) Placing(topic string) homes.Placing { return c.homes.Placing(topic) }

// Call implements dedup.Groups.
func (c *cluster) Call(ctx context.Context, group string, code int32, request any, data []byte, response any) error {
	return c.peers.Call(ctx, group, code, request, data, response)
}

// commits tells the services of each stored commit.
type commits struct{ b *Broker }

// Committed implements the option Commits of the transactions.
func (c commits) Committed(rec *message.Record) {
	if rec.Dedup != nil {
		c.b.dedup.Committed(rec)
	}
	c.b.cluster.Committed(rec)
}

// TopicDedup returns how a topic drops duplicates and how many it has dropped, or nil if it makes no use of that.
func (b *Broker) TopicDedup(config *remoting.TopicConfig) *remoting.TopicDedup {
	return b.dedup.Summary(config)
}
