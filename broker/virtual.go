package broker

import (
	"context"
	"fmt"

	"github.com/wheelmq/wheelmq/broker/inflight"
	"github.com/wheelmq/wheelmq/broker/virtualtime"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// assembleInFlight creates the in-flight tracker and the virtual time engine of a test server.
func (b *Broker) assembleInFlight() {
	if b.virtual == nil && !b.opts.TrackInFlight {
		return
	}
	b.inFlight = inflight.New(inflight.Options{
		BrokerName: b.opts.Config.BrokerName, Clients: b.clients, Groups: b.groups, Topics: b.topics, Offsets: b.offsets,
		Store: b.store, Polls: b.polls, InFlight: b.popInFlight, WireClock: b.opts.WireClock, Log: b.opts.Log.WithField("part", "inflight"),
	})
	if b.virtual == nil {
		return
	}
	b.time = virtualtime.New(virtualtime.Options{
		Clock: b.virtual, WireClock: b.opts.WireClock, Settle: b.Settle, Delivered: b.delivered, Save: b.store.SaveClock,
		InFlight: b.inFlight, Log: b.opts.Log.WithField("part", "clock"),
	})
}

// startTime starts the virtual time engine, if any.
func (b *Broker) startTime() {
	if b.time != nil {
		b.time.Start()
		b.closers = append(b.closers, b.time.Close)
	}
}

// VirtualTime returns the engine of a virtual clock, or nil.
func (b *Broker) VirtualTime() *virtualtime.Engine { return b.time }

// InFlight returns the tracker of unfinished messages. It is nil without Options.TrackInFlight or a virtual clock.
func (b *Broker) InFlight() *inflight.Tracker { return b.inFlight }

// settlePollMs is how often Settle polls for the end of a group commit.
const settlePollMs = 1

// Settle waits until all accepted messages are readable and all due messages are delivered. It returns the next due
// or retry time in ms, or math.MaxInt64.
func (b *Broker) Settle(ctx context.Context) (next int64, err error) {
	timer := b.opts.WireClock.NewTimer()
	defer timer.Disarm()
	for end := b.store.MaxCommitLogOffset(); b.store.Published() < end; {
		if err := b.store.Writable(); err != nil {
			return 0, fmt.Errorf("broker: settle: %w", err)
		}
		timer.Arm(b.opts.WireClock.NowMillis() + settlePollMs)
		select {
		case <-timer.C():
		case <-ctx.Done():
			return 0, fmt.Errorf("broker: settle: the last messages are not durable: %w", ctx.Err())
		}
	}
	level, err := b.schedule.Settle(ctx)
	if err != nil {
		return 0, err
	}
	next, err = b.timer.Settle(ctx)
	if err != nil {
		return 0, err
	}
	check, err := b.halves.Settle(ctx)
	if err != nil {
		return 0, err
	}
	visible, err := b.pops.Settle(ctx)
	return min(level, next, check, visible), err
}

// delivered returns the number of delayed messages that became due since the start.
func (b *Broker) delivered() int64 { return b.schedule.Delivered() + b.timer.Delivered() }

// Due returns the earliest due time in ms on the wall clock, or math.MaxInt64, and the number of pending messages.
func (b *Broker) Due() (next, messages int64) {
	next, messages = b.schedule.Due()
	at, timers := b.timer.Due()
	if next = min(next, at); next != clock.Never {
		next += clock.WallOffsetMillis(b.opts.Clock)
	}
	return next, messages + timers
}

// mayBeDue notifies auto-skip of a new delayed or half message.
func (b *Broker) mayBeDue(a store.Arrival) {
	if b.time != nil && (a.Topic == message.TopicSchedule || a.Topic == message.TopicTimer || a.Topic == message.TopicTransHalf) {
		b.time.Kick()
	}
}
