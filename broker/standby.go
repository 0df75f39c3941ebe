package broker

import (
	"errors"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/store"
)

// Standby reports whether the services are passive: on a slave, and on a master that waits for its slaves to get its log.
func (b *Broker) Standby() bool { return b.standby.Load() }

func (b *Broker) slave() bool { return !b.opts.Member.Inherits() && b.Standby() }

// confirmedMax returns how far consumers may read a queue of a broker in standby. The Member decides whether a slave
// serves them at all.
func (b *Broker) confirmedMax(q *store.ConsumeQueue) int64 {
	if b.slave() {
		return q.Max()
	}
	return b.store.ConfirmedMax(q)
}

// Member returns the broker's place in its group.
func (b *Broker) Member() *replica.Member { return b.opts.Member }

// Store returns the message store.
func (b *Broker) Store() *store.Store { return b.store }

// SendsInProgress reports whether a send has passed the check of the broker's role, and may not be in the log yet.
func (b *Broker) SendsInProgress() bool { return b.forwarder.Serving() || !b.cluster.tasks.Idle() }

// FlushRecords appends the records that the services have buffered.
func (b *Broker) FlushRecords() error {
	b.cluster.state.KeepWhole(changeOfRoleMs)
	return errors.Join(b.halves.Save(), b.lightOffsets.Save())
}

// Promote activates the services. The store must lead already. After an error the broker must be closed.
func (b *Broker) Promote() error {
	if !b.Standby() {
		return nil
	}
	for _, name := range promotionOrder {
		i := slices.IndexFunc(b.services, func(s service) bool { return s.name == name })
		if err := b.services[i].promote(); err != nil {
			return fmt.Errorf("broker: promote: %w", err)
		}
	}
	b.standby.Store(false)
	return nil
}

// forgetCut removes the store's mark of a cut, which the services have read by now.
func (b *Broker) forgetCut() error {
	if _, cut := b.store.Rewound(); !cut {
		return nil
	}
	return b.store.ClearRewound()
}
