package broker

import (
	"fmt"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/store"
)

// role is the broker's part in its group. It changes only from standby to active; a demotion opens a new Broker.
type role struct {
	standby    atomic.Bool
	promotions []func() error // in assembly order
}

// Standby reports whether the broker is a slave.
func (b *Broker) Standby() bool { return b.role.standby.Load() }

// Member returns the broker's place in its group.
func (b *Broker) Member() *replica.Member { return b.opts.Member }

// Store returns the message store.
func (b *Broker) Store() *store.Store { return b.store }

// FlushRecords appends the records that the services have buffered.
func (b *Broker) FlushRecords() error { return b.halves.Save() }

// onPromote adds a step to Promote. Only the assembly calls it.
func (b *Broker) onPromote(step func() error) { b.role.promotions = append(b.role.promotions, step) }

// Promote activates the services. The store must lead already. After an error the broker must be closed.
func (b *Broker) Promote() error {
	if !b.Standby() {
		return nil
	}
	for _, step := range b.role.promotions {
		if err := step(); err != nil {
			return fmt.Errorf("broker: promote: %w", err)
		}
	}
	b.role.standby.Store(false)
	return nil
}

// forgetCut removes the store's mark of a cut, which the services have read by now.
func (b *Broker) forgetCut() error {
	if _, cut := b.store.Rewound(); !cut {
		return nil
	}
	return b.store.ClearRewound()
}
