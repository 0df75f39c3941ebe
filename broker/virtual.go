package broker

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/broker/inflight"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/broker/staleoffsets"
	"github.com/wheelmq/wheelmq/broker/virtualtime"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/store"
)

// assembleInFlight creates the in-flight tracker and the virtual time engine of a test server.
func (b *Broker) assembleInFlight() error {
	if b.virtual == nil && !b.opts.TrackInFlight {
		return nil
	}
	if err := b.loadClearMark(); err != nil {
		return err
	}
	b.cleared = staleoffsets.NewWithClock(b.opts.WireClock)
	b.inFlight = inflight.New(inflight.Options{
		BrokerName: b.opts.Config.BrokerName, Clients: b.clients, Groups: b.groups, Topics: b.topics, Offsets: b.offsets,
		Store: b.store, Polls: b.polls, InFlight: b.popInFlight, Invisible: b.invisible,
		LiteWaiting: b.lite.Waiting, Withholds: b.pace.Withholds,
		Producers: b.awaitedProducers, Rewound: b.formerGroups(), WireClock: b.opts.WireClock, Log: b.opts.Log.WithField("part", "inflight"),
	})
	b.add(service{name: "inflight", topics: b.inFlight, groups: b.inFlight})
	if b.virtual == nil {
		return nil
	}
	b.time = virtualtime.New(virtualtime.Options{
		Clock: b.virtual, WireClock: b.opts.WireClock, Settle: b.Settle, Delivered: b.delivered, Save: b.store.SaveClock,
		Expire: func() { b.reserve.Expire() }, HeldBack: b.store.HeldBack, InFlight: b.inFlight, Log: b.opts.Log.WithField("part", "clock"),
	})
	b.add(service{name: "time", start: b.time.Start, close: b.time.Close, arrived: b.mayBeDue})
	return nil
}

// invisible implements inflight.Options.Invisible.
func (b *Broker) invisible(group string) (messages int64, popped bool) {
	b.pops.Each(func(window pop.Info) {
		if window.Key.Group == group {
			messages, popped = messages+window.InFlight, true
		}
	}, b.opts.Clock.NowMillis())
	return messages, popped
}

// awaitedProducers is transaction.Service.Awaited, plus the producers that a restart has cut off from their open transactions.
func (b *Broker) awaitedProducers() (waiting, timedOut []string) {
	waiting, timedOut = b.halves.Awaited()
	if b.formerGroups() == nil {
		return waiting, timedOut
	}
	// ProducerMissing reads every open transaction, so it runs only once more after the time to reconnect has passed.
	switch returning := b.formerGroups().ProducersReturning(); {
	case returning && b.halves.ProducerMissing():
		waiting = append(waiting, "the producer of an open transaction has not reconnected yet")
	case !returning && !b.reconnectsEnded.Swap(true) && b.halves.ProducerMissing():
		timedOut = append(timedOut, "no producer of an open transaction has reconnected since the server was restarted")
	}
	return waiting, timedOut
}

// formerGroups returns the table of the consumer groups that were online before this start, or nil.
func (b *Broker) formerGroups() *staleoffsets.Table { return cmp.Or(b.opts.Restarted, b.opts.Rewound) }

// VirtualTime returns the engine of a virtual clock, or nil.
func (b *Broker) VirtualTime() *virtualtime.Engine { return b.time }

// InFlight returns the tracker of unfinished messages. It is nil without Options.TrackInFlight or a virtual clock.
func (b *Broker) InFlight() *inflight.Tracker { return b.inFlight }

// CheckUndecided records that a gRPC producer has responded to the check of a half offset without an outcome.
func (b *Broker) CheckUndecided(halfOffset int64) { b.halves.Responded(halfOffset, true) }

// ChecksPending reports whether a connected producer has an open transaction.
func (b *Broker) ChecksPending() bool { return b.halves.ChecksPending() }

// FirstChecksPending is ChecksPending for the transactions that have not been checked yet.
func (b *Broker) FirstChecksPending() bool { return b.halves.FirstChecksPending() }

// Settle waits until all accepted messages are readable and all due messages are delivered. It returns the next due
// or retry time in ms, or math.MaxInt64.
func (b *Broker) Settle(ctx context.Context) (next int64, err error) {
	if err := b.store.AwaitPublished(ctx, b.store.MaxCommitLogOffset()); err != nil {
		return 0, fmt.Errorf("broker: settle: %w", err)
	}
	next = clock.Never
	for _, s := range b.services {
		if s.settle == nil {
			continue
		}
		at, err := s.settle(ctx)
		if err != nil {
			return 0, err
		}
		next = min(next, at)
	}
	return next, nil
}

// delivered returns the number of delayed messages that became due since the start.
func (b *Broker) delivered() (n int64) {
	for _, s := range b.services {
		if s.delays != nil {
			n += s.delays.Delivered()
		}
	}
	return n
}

// Due returns the earliest due time in ms on the wall clock, or math.MaxInt64, and the number of pending messages.
func (b *Broker) Due() (next, messages int64) {
	next = clock.Never
	for _, s := range b.services {
		if s.delays != nil {
			at, n := s.delays.Due()
			next = min(next, at)
			messages += n
		}
	}
	if next != clock.Never {
		next += clock.WallOffsetMillis(b.opts.Clock)
	}
	return next, messages
}

// mayBeDue notifies auto-skip of a record in a topic that a service hears by its whole name.
func (b *Broker) mayBeDue(a store.Arrival) {
	if slices.ContainsFunc(b.listenersOf(a.Topic), func(l listener) bool { return l.prefix == a.Topic }) {
		b.time.Kick()
	}
}

// WireClock returns Options.WireClock.
func (b *Broker) WireClock() clock.Clock { return b.opts.WireClock }
