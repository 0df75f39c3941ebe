package broker

import (
	"slices"

	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// EachRecord visits every record in log order.
func (b *Broker) EachRecord(visit func(*message.View) error) error { return b.store.Scan(0, visit) }

// WithSmallJournal shrinks the files of the pop journal, which every start and every kill reads.
func (o Options) WithSmallJournal() Options {
	o.journalFileSize = 256 << 10
	return o
}

// OffsetTable returns the consumer offsets.
func (b *Broker) OffsetTable() *offset.Table { return b.offsets }

// TopicRetention describes the retention of a topic.
func (b *Broker) TopicRetention(name string) *remoting.TopicRetention {
	return b.reserve.Summary(b.topics.Get([]byte(name)))
}

// PromotionOrder is the order in which Promote calls the services.
var PromotionOrder = promotionOrder

// Services returns the names of the rows in their order, and of those that have a promotion.
func (b *Broker) Services() (all, promoted []string) {
	for _, s := range b.services {
		all = append(all, s.name)
		if s.promote != nil {
			promoted = append(promoted, s.name)
		}
	}
	return all, promoted
}

// Arrived is what the store calls for every record.
func (b *Broker) Arrived(a store.Arrival) { b.arrived(a) }

// JoinGroup makes the broker log its changes as one with replicas does. Call it before Start.
func (b *Broker) JoinGroup() { b.changes.alone = func() bool { return false } }

// OldestPending returns what retention must keep.
func (b *Broker) OldestPending() (store.Pin, bool) { return b.oldestPending() }

// ApplyChanges makes a slave apply the changes that it has published.
func (b *Broker) ApplyChanges() { b.changes.CatchUp() }

// WithinChange runs f as the body of a request that changes tables.
func (b *Broker) WithinChange(f func()) error {
	return b.changes.Do(func() error {
		f()
		return nil
	})
}

// ResetSlowly sets an offset as a reset does, and runs between after the reset has taken effect and before it is logged.
func (b *Broker) ResetSlowly(group, topic string, to int64, between func()) error {
	m := offset.Move{Group: group, Topic: topic, Offsets: map[int32]int64{0: to}}
	return b.changes.Do(func() error {
		b.offsets.Apply(m)
		between()
		return b.shareMove(m)
	})
}

// CountHeld counts as a drain's status does.
func (b *Broker) CountHeld(s *remoting.DrainStatus) { b.countHeld(s) }

// OrderDrain makes the next start drain the broker, although there is no other group.
func (b *Broker) OrderDrain() error {
	return b.cluster.state.Put(logstate.Drain, map[string]bool{"draining": true})
}

// Forecast renews the warnings of the disk at once.
func (b *Broker) Forecast() { b.space.Forecast() }

// AwaitCreations waits for the responses that are held for a new group or topic. They report a failure themselves.
func (b *Broker) AwaitCreations() { _, _ = b.topics.Flush(), b.groups.Flush() }

// StopService closes one service early.
func (b *Broker) StopService(name string) error {
	return b.services[slices.IndexFunc(b.services, func(s service) bool { return s.name == name })].close()
}

// SampleElapsed takes the sample that is due, unless the sampler's own goroutine has been faster.
func (b *Broker) SampleElapsed() { b.sampler.Finish() }
