package broker

import (
	"github.com/wheelmq/wheelmq/broker/internal/consume/expiry"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// lateExpiry stands for the service in those that are assembled before it.
type lateExpiry struct{ b *Broker }

// MayExpire implements lite.Expiry.
func (e lateExpiry) MayExpire(topic string) bool { return e.b.expiry.MayExpire(topic) }

// Backlog implements lite.Expiry.
func (e lateExpiry) Backlog(q *store.ConsumeQueue, from, to int64) (expired, firstAlive int64) {
	return e.b.expiry.Backlog(q, from, to)
}

func (b *Broker) assembleExpiry() (err error) {
	o := b.opts
	if b.expiry, err = expiry.New(expiry.Options{
		Store: b.store, Appender: b.appender, State: b.cluster.state, Topics: b.topics, Groups: b.groups, Park: b.park, Stats: b.stats,
		StoreHost: o.StoreHost, Clock: o.Clock, WireClock: o.WireClock, Standby: o.Standby,
		Log: o.Log.WithField("part", "expiry"), Metrics: o.Metrics, Differences: o.Differences,
	}); err != nil {
		return err
	}
	b.closers = append(b.closers, b.expiry.Close)
	o.Health.Register("expiry", b.expiry.Health)
	b.add(service{
		name: "expiry", close: b.expiry.Close, promote: b.expiry.Promote, hears: message.TopicCluster, arrived: b.expiry.Arrived,
		topics: b.expiry, groups: b.expiry, decides: b.expiry.DeciderFor,
	})
	return nil
}
