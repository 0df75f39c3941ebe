package transfer

import (
	"context"
	"maps"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/calllimit"
	"github.com/wheelmq/wheelmq/message"
)

// settleTimeout is short, because an operator waits and the target may be down.
const settleTimeout = 2 * time.Second

// transit is an immutable copy of an open outbox, for callers that cannot wait for the outbox's lock.
type transit struct {
	owed   map[string][]departure
	readTo int64 // later departures are only in the log
}

// publish renews the copy. The caller holds the lock.
func (o *outbox) publish() {
	if !o.state.Open {
		o.transit.Store(nil)
		return
	}
	o.transit.Store(&transit{maps.Clone(o.owed), o.readTo})
}

// Settle waits for the calls of Give in progress, and briefly for the messages of a topic to arrive. "" means all topics.
func (s *Service) Settle(ctx context.Context, topic string) {
	s.outbox.giving.Lock()
	open := s.outbox.transit.Load() != nil
	s.outbox.giving.Unlock()
	if open {
		ctx, cancel := calllimit.Context(ctx, settleTimeout)
		defer cancel()
		_ = s.Flush(ctx, topic) // what stays is in transit, and Check says why
	}
}

// InTransit counts the messages that have left and that their target has not confirmed. It never waits.
func (s *Service) InTransit() (n int64) {
	t := s.outbox.transit.Load()
	if t == nil {
		return 0
	}
	for _, owed := range t.owed {
		n += int64(len(owed))
	}
	s.walkDepartures(t.readTo, func(*message.View, message.Due) { n++ })
	return n
}

// EachInTransit visits the records of the messages that InTransit counts.
func (s *Service) EachInTransit(visit func(v *message.View, due message.Due)) {
	t := s.outbox.transit.Load()
	if t == nil {
		return
	}
	var v message.View
	for _, owed := range t.owed {
		for _, d := range owed {
			// The outbox logs a record that cannot be read.
			_ = s.opts.Store.With(d.offset, d.size, &v, func() { visitDeparture(&v, visit) })
		}
	}
	s.walkDepartures(t.readTo, visit)
}

// EachLeft visits the departures from a log offset on.
func (s *Service) EachLeft(from int64, visit func(v *message.View, due message.Due)) {
	if readTo, open := s.Pinned(); open || readTo > from {
		s.walkDepartures(from, visit)
	}
}

func (s *Service) walkDepartures(from int64, visit func(*message.View, message.Due)) {
	queue := s.opts.Store.Queue([]byte(message.TopicTimer), 0)
	// The outbox logs a record that cannot be read.
	_, _ = s.opts.Store.Walk(queue, from, clock.Never, func(v *message.View) error {
		visitDeparture(v, visit)
		return nil
	})
}

func visitDeparture(v *message.View, visit func(*message.View, message.Due)) {
	if _, due, ok := parseLeft(v.Properties); ok {
		visit(v, due)
	}
}
