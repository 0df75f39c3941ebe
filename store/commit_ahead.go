package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sort"

	"github.com/wheelmq/wheelmq/clock"
)

// A record is normally published and acknowledged in one step, when the replicas have it, so that no failover takes back
// what a consumer has seen. Without a controller there is no automatic failover, and that rule would let a stopped slave
// stop all consumers and timers. The replicas may therefore let the store publish ahead of them. The two steps then part:
//
//   - The record is published as soon as the disk has it. The broker's own puts complete with that, because their services
//     must go on, and a slave applies a service's progress only together with the log that it relies on.
//   - A client's put moves to Store.unanswered. It gets PutOK only when the replicas have confirmed it, and otherwise
//     FlushSlaveTimeout at its deadline, or another status at once if the replicas tell the store not to wait.
//
// So only a client's PutOK means that the required slaves have the record; Published does not. A service that tells
// somebody else that a record is safe waits with AwaitAcknowledged.
//
// Publishing at the put's timeout instead would need no second list, but would make every due message late by slaveTimeout.

// shortfallReporter is optional for Replicas. lagging lets the store publish ahead of the replicas. Replicas.Grown must
// return false meanwhile. absent, unless it is PutOK, also ends the wait of the clients' puts with that status.
type shortfallReporter interface {
	Shortfall() (lagging bool, absent Status)
}

// A confirmation is the replicas' response to one group commit.
type confirmation struct {
	held    int64 // the required slaves have the log below
	lagging bool
	absent  Status
}

// confirm asks the replicas about the log below end.
func (s *Store) confirm(end int64) confirmation {
	r := s.awaited()
	if r == nil {
		return confirmation{held: end}
	}
	c := confirmation{held: r.Confirm(end)}
	if reporter, ok := r.Replicas.(shortfallReporter); ok {
		c.lagging, c.absent = reporter.Shortfall()
	}
	return c
}

// keepUnanswered takes the completions of the clients' puts beyond held out of a group that is about to be published.
// Caller holds mu.
func (s *Store) keepUnanswered(group []pendingRecord, held int64) {
	for i := range group {
		w := &group[i]
		if w.end() <= held {
			continue
		}
		s.aheadEnd.Store(w.end())
		if w.done != nil && w.deadline != clock.Never {
			s.unanswered = append(s.unanswered, *w)
			w.done = nil
		}
	}
}

// answerConfirmed completes the unanswered puts whose result is known.
func (s *Store) answerConfirmed(c confirmation) {
	s.mu.Lock()
	n := len(s.unanswered)
	if c.absent == PutOK {
		n = sort.Search(n, func(i int) bool { return s.unanswered[i].end() > c.held })
	}
	answered := append(s.committing[:0], s.unanswered[:n]...)
	if rest := s.unanswered[n:]; len(rest) > 0 {
		clear(s.unanswered[:n])
		s.unanswered = rest
	} else {
		clear(s.unanswered)
		s.unanswered = s.unanswered[:0]
	}
	s.committing = answered
	s.mu.Unlock()
	var cause string
	if c.absent != PutOK && n > 0 {
		cause = cmp.Or(s.timeoutCause(), errTooFewSlaves.Error())
	}
	for i := range answered {
		w := &answered[i]
		if w.end() > c.held {
			w.result.Status, w.result.Reason = c.absent, cause
		}
		if w.done != nil { // it has not timed out
			w.done.PutDone(w.result)
		}
	}
	clear(answered)
}

// ErrNoSlave is the error of AwaitAcknowledged while sends get SlaveNotAvailable.
var ErrNoSlave = errors.New("no slave is available")

var errTooFewSlaves = errors.New("too few slaves are available")

// AwaitAcknowledged waits until the required slaves have the published records below end. Like a send, it gives up after the
// replicas' timeout, or at once if they are absent.
func (s *Store) AwaitAcknowledged(ctx context.Context, end int64) error {
	var limit clock.Timer
	for {
		next := s.nextCommit()
		c := s.confirm(end)
		switch {
		// Slaves that keep up also have what an earlier run has published.
		case c.held >= end, !c.lagging && c.held >= s.aheadEnd.Load():
			return nil
		case c.absent == SlaveNotAvailable:
			return ErrNoSlave
		case c.absent != PutOK:
			return errTooFewSlaves
		case limit == nil:
			limit = s.opts.WireClock.NewTimer()
			defer limit.Disarm()
			limit.Arm(s.opts.WireClock.NowMillis() + s.commitTimeoutMs())
		}
		err := s.Stalled()
		if err == nil {
			err = s.awaitWake(ctx, next, limit.C())
		}
		if err != nil {
			return fmt.Errorf("a slave has not confirmed the log: %w", err)
		}
	}
}

// awaitWake waits for a channel of nextCommit.
func (s *Store) awaitWake(ctx context.Context, next, limit <-chan struct{}) error {
	select {
	case <-next:
		return nil
	case <-limit:
		return errors.New("the log was not synced within the time limit")
	case <-s.stop:
		return errClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}
