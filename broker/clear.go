package broker

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/wheelmq/wheelmq/broker/delayed"
	"github.com/wheelmq/wheelmq/broker/inflight"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/message"
)

// clearWaitMs is how long Clear lets clients finish their work, on the wire clock.
const clearWaitMs = 10_000

// Clear removes the messages of a test server, including pending and parked ones, open transactions and deduplication keys. It keeps
// connections, topics and groups, and offsets continue to rise. InFlight must not be nil.
func (b *Broker) Clear(ctx context.Context) error {
	// A listener that fails after the clear would otherwise leave its retry to the next test.
	if err := b.awaitListeners(ctx); err != nil {
		return err
	}
	// In this order, a message that moves on meanwhile is removed by a later step.
	for _, step := range []func(context.Context) error{b.halves.RollBackAll, b.cancelAllPending, b.dropAllParked, b.purgeAll} {
		if err := step(ctx); err != nil {
			return err
		}
		if _, err := b.Settle(ctx); err != nil {
			return err
		}
	}
	b.dedup.ForgetBefore(b.store.MaxCommitLogOffset())
	b.inFlight.Clear()
	return nil
}

// awaitListeners waits until clients are idle, or for clearWaitMs.
func (b *Broker) awaitListeners(ctx context.Context) error {
	wire := b.opts.WireClock
	for deadline := wire.NowMillis() + clearWaitMs; ; {
		work, err := b.inFlight.Busy(ctx)
		work = slices.DeleteFunc(work, inflight.Work.Unclaimed)
		if err != nil || len(work) == 0 {
			return err
		}
		if wire.NowMillis() >= deadline {
			b.opts.Log.Warn("clearing the server although a client is busy: " + work[0].String())
			return nil
		}
		tasks.Wait(ctx, wire, wire.NowMillis()+1, nil)
	}
}

func (b *Broker) cancelAllPending(ctx context.Context) error {
	_, err := b.SweepPending(ctx, 0, 0, func(m *delayed.Message) error {
		if err := m.Replace(timer.Replacement{}); err != nil && !delayed.Gone(err) {
			return fmt.Errorf("cancel a pending message: %w", err)
		}
		return nil
	})
	return err
}

func (b *Broker) dropAllParked(context.Context) error {
	var offsets []int64
	err := b.park.Each(0, func(p park.Parked, _ *message.View) error {
		offsets = append(offsets, p.QueueOffset)
		return nil
	})
	for _, offset := range offsets {
		err = errors.Join(err, b.park.Drop(offset))
	}
	return err
}

// purgeAll empties every topic except those that hold the state of a service.
func (b *Broker) purgeAll(context.Context) error {
	return b.changes.Do(func() error {
		for _, config := range b.topics.All() {
			name := config.TopicName
			if b.Stored(name) == 0 || (b.topics.CheckChange(name) != nil && name != message.TopicTransCheckMax) {
				continue
			}
			// The origins come first, because a consumer may pull at any moment.
			for _, q := range b.store.Queues(name) {
				b.offsets.SetOrigin(name, q.QueueID(), q.Max())
			}
			if _, err := b.reserve.Purge(name, math.MaxInt64, false); err != nil {
				return fmt.Errorf("purge topic %s: %w", name, err)
			}
		}
		return nil
	})
}
