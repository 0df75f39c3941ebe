package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/delayed"
	"github.com/wheelmq/wheelmq/broker/inflight"
	"github.com/wheelmq/wheelmq/broker/lock"
	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/broker/virtualtime"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// clearWaitMs is how long Clear lets clients finish their work, on the wire clock.
const clearWaitMs = 10_000

// Clear removes the messages of a test server, including pending and parked ones, open transactions and deduplication keys. It keeps
// connections, topics and groups, and offsets continue to rise. InFlight must not be nil.
func (b *Broker) Clear(ctx context.Context) error {
	// A listener that fails after the clear would otherwise leave its retry to the next test.
	busy, err := b.awaitListeners(ctx)
	if err != nil {
		return err
	}
	b.clearedBelow.Store(b.store.MaxCommitLogOffset()) // a send-back from now on would escape the steps below
	// In this order, a message that moves on meanwhile is removed by a later step.
	for _, step := range []func(context.Context) error{b.halves.RollBackAll, b.cancelAllPending, b.dropAllParked, b.purgeAll} {
		if err := step(ctx); err != nil {
			return err
		}
		if _, err := b.Settle(ctx); err != nil {
			return err
		}
	}
	b.store.ForgetWaiting()
	b.inFlight.Clear()
	b.delayMistakes.Clear()
	b.refusedSends.Clear()
	b.missingGroups.Clear()
	b.sendBacks.Clear()
	b.pops.DropObsoleteDeadlines()
	if _, err := b.Settle(ctx); err != nil {
		return err
	}
	if held := b.releaseOrdered(ctx, slices.DeleteFunc(busy, inflight.Work.OfProducer)); len(held) > 0 {
		return fmt.Errorf("%w: the server is empty, but a consumer still has earlier messages; restart it or reset the server: %s",
			virtualtime.ErrBusy, held[0])
	}
	return nil
}

// A Java consumer keeps a queue if its listener runs for another 500 ms, so it gets several chances to release it.
const releaseAttempts, releaseWaitMs = 5, 3000

// remindMs is the interval of the requests to rebalance. A rebalance has no effect if it asks another broker group for the members.
const remindMs = 100

// releaseOrdered makes ordered consumers release their queues and take them again. They retry a failed message inside the client,
// where it would block its queue for all later tests. It returns the work that clients still hold.
func (b *Broker) releaseOrdered(ctx context.Context, held []inflight.Work) []inflight.Work {
	wire := b.opts.WireClock
	for range releaseAttempts {
		conns := b.rejoinOrdered(held)
		for deadline := wire.NowMillis() + releaseWaitMs; len(conns) > 0 && wire.NowMillis() < deadline && ctx.Err() == nil; {
			tasks.Wait(ctx, wire, wire.NowMillis()+remindMs, nil)
			waiting := make(map[remoting.Conn]string)
			for at, conn := range conns {
				if !b.cleared.Outdated(conn.ID(), at.Group, at.Topic, at.QueueID) {
					delete(conns, at)
					held = slices.DeleteFunc(held, func(w inflight.Work) bool { return w.Place == at })
				} else {
					waiting[conn] = at.Group
				}
			}
			for conn, group := range waiting {
				b.clients.RebalanceOne(conn, group)
			}
		}
	}
	return held
}

// rejoinOrdered asks the consumers that have locked the queues of some work to rejoin, and returns their connections by queue.
func (b *Broker) rejoinOrdered(work []inflight.Work) map[inflight.Place]remoting.Conn {
	conns := make(map[inflight.Place]remoting.Conn)
	asked := make(map[[2]string]bool) // by group and client ID
	for _, w := range work {
		group := b.clients.Group([]byte(w.Group))
		if group == nil {
			continue
		}
		holder := b.locks.Holder(w.Group, lock.Queue{Topic: w.Topic, BrokerName: b.opts.Config.BrokerName, QueueID: w.QueueID})
		i := slices.IndexFunc(group.Members, func(m client.Member) bool { return m.ClientID == holder })
		if i < 0 {
			continue
		}
		conn := group.Members[i].Conn
		conns[w.Place] = conn
		if member := [2]string{w.Group, holder}; !asked[member] {
			asked[member] = true
			b.cleared.Rejoin(group, conn)
			b.clients.RebalanceOne(conn, w.Group)
		}
	}
	return conns
}

// awaitListeners waits until clients are idle, or for clearWaitMs, and returns the work that is left.
func (b *Broker) awaitListeners(ctx context.Context) ([]inflight.Work, error) {
	wire := b.opts.WireClock
	for deadline := wire.NowMillis() + clearWaitMs; ; {
		work, err := b.inFlight.Busy(ctx)
		work = slices.DeleteFunc(work, inflight.Work.Unclaimed)
		if err != nil || len(work) == 0 || wire.NowMillis() >= deadline {
			return work, err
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

// purgeAll empties every light queue, and every topic except those that hold the state of a service. It then makes the whole clear
// durable.
func (b *Broker) purgeAll(ctx context.Context) error {
	mark := clearMark{LogOffset: b.store.MaxCommitLogOffset()}
	var filled []string
	for _, config := range b.topics.All() {
		name := config.TopicName
		if b.topics.CheckChange(name) != nil && name != message.TopicTransCheckMax {
			continue
		}
		for _, q := range b.store.Queues(name) {
			mark.Origins = append(mark.Origins, queueOrigin{name, q.QueueID(), q.Max()})
		}
		if b.Stored(name) > 0 {
			filled = append(filled, name)
		}
	}
	err := b.store.EachLight(lightname.Prefix, "", func(name string, q store.LightQueue) bool {
		mark.Origins = append(mark.Origins, queueOrigin{name, 0, q.Max})
		if q.Min < q.Max {
			b.pops.DeleteTopic(name) // its popped messages would otherwise be reported as lost
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("list the light queues: %w", err)
	}
	// The mark comes first, because a consumer may pull at any moment.
	if err := b.applyClearMark(&mark); err != nil {
		return err
	}
	if err := b.changes.Do(func() error { return b.reserve.PurgeAll(filled) }); err != nil {
		return err
	}
	if _, err := b.Settle(ctx); err != nil {
		return err
	}
	// In this order, a saved mark never lies beyond the end of the log.
	if err := b.Save(); err != nil {
		return err
	}
	if err := b.tables().Save(clearMarkFile, &mark); err != nil {
		return err
	}
	if b.opts.Memory != nil {
		b.store.ExpireBelow(mark.LogOffset)
	}
	return nil
}
