package broker

import (
	"context"

	"github.com/wheelmq/wheelmq/broker/internal/upkeep/scrub"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/store"
)

// ScrubStatus describes the scrub and the known damage.
type ScrubStatus = scrub.Status

func (b *Broker) assembleScrub() (err error) {
	o := b.opts
	b.scrub, err = scrub.New(scrub.Options{
		Store: b.store, Group: o.Member, OnlyOnRequest: o.Memory != nil, Timers: b.scrubTimers,
		BytesPerSecond:          func() int64 { return b.live.Get().ScrubBytesPerSecond },
		RequestedBytesPerSecond: config.Default().ScrubBytesPerSecond,
		WireClock:               o.WireClock, Log: o.Log.WithField("part", "scrub"), Metrics: o.Metrics, Health: o.Health,
	})
	// Broker.Start starts it before all others. A pass reads the timers' files, so it ends before that service.
	b.add(service{name: "scrub", close: b.scrub.Close})
	return err
}

// uncheckedRecords serves the filters of waiting pulls. They run inside a send and read no body.
type uncheckedRecords struct{ store *store.Store }

// Record implements filter.Records.
func (r uncheckedRecords) Record(offset int64, size int32) (store.Slice, error) {
	return r.store.Peek(offset, size)
}

// timerEntryBytes is what the scrub counts for a timer, whose size a sweep does not tell.
const timerEntryBytes = 256

// scrubTimers sweeps the timers' files. It wants no message, because the scrub of the log has read those that are near.
func (b *Broker) scrubTimers(ctx context.Context, read func(bytes int64) error) (unread int64, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	unread, err = b.timer.Sweep(ctx, timer.Sweep{ToMs: clock.Never / 2, CountRestored: true, Wants: func(int64) bool {
		if ctx.Err() == nil {
			if err := read(timerEntryBytes); err != nil {
				cancel(err)
			}
		}
		return false
	}})
	if ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	return unread, err
}

// Scrub returns the state of the scrub.
func (b *Broker) Scrub() ScrubStatus { return b.scrub.Status() }

// StartScrub begins a pass over the whole store.
func (b *Broker) StartScrub() ScrubStatus { return b.scrub.Request() }
