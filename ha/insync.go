package ha

import (
	"context"
	"slices"
	"time"

	"github.com/sirupsen/logrus"
)

const (
	reviewInterval = 100 * time.Millisecond
	alterTimeout   = 3 * time.Second
	// joinLag is the lag at which puts begin to wait for a slave that is catching up. They stall that long at most.
	joinLag = 250 * time.Millisecond
)

// inSync is a master's knowledge of its in-sync set. quorum.mu guards it.
type inSync struct {
	self     int64
	agreed   SyncStateSet
	proposed []int64 // may have replaced agreed at the controller, or still do so; nil if nothing is open
	// electable holds the slaves of both.
	electable []int64
	began     time.Time
	seen      map[int64]bool // members that have connected in this term
}

func sorted(set SyncStateSet) SyncStateSet {
	return SyncStateSet{slices.Compact(slices.Sorted(slices.Values(set.Members))), set.Epoch}
}

func (set *inSync) update() {
	set.electable = set.electable[:0]
	for _, id := range slices.Concat(set.agreed.Members, set.proposed) {
		if id != set.self && !slices.Contains(set.electable, id) {
			set.electable = append(set.electable, id)
		}
	}
}

// learn takes a set from the controller. A new epoch also closes the open proposal, which names the old one.
func (set *inSync) learn(told SyncStateSet) {
	if told.Epoch > set.agreed.Epoch {
		set.agreed, set.proposed = sorted(told), nil
	}
}

// wanted returns the members that the set should have, and makes puts wait for slaves that are about to join.
// Caller holds mu.
func (q *quorum) wanted(now time.Time) []int64 {
	set, settings := q.set, q.settings.Load()
	members := []int64{set.self}
	for _, id := range set.electable {
		if !set.seen[id] && now.Sub(set.began) <= settings.MaxLag {
			members = append(members, id) // it has had no time to connect
		}
	}
	for _, s := range q.all() {
		lag := now.Sub(s.caughtUp)
		silent := s.native && now.Sub(s.heard) > settings.MaxLag+2*nativeHeartbeat
		fit := !s.learner && !silent && lag <= settings.MaxLag
		member := slices.Contains(set.agreed.Members, s.brokerID)
		s.joining = fit && !member && s.reached && (s.joining || lag <= joinLag)
		if (fit && member) || (s.joining && (s.acked >= q.confirmed || !settings.AllAck)) {
			members = append(members, s.brokerID)
			set.seen[s.brokerID] = true
		}
	}
	return sorted(SyncStateSet{Members: members}).Members
}

// propose measures the slaves and returns the set to ask the controller for, if any. It repeats an open proposal.
func (q *quorum) propose(now time.Time) (want SyncStateSet, ok bool) {
	q.change(func() {
		for _, s := range q.all() {
			s.measure(q.store.HeldEnd(), now)
		}
		if q.set == nil {
			return
		}
		if members := q.wanted(now); q.set.proposed == nil && !slices.Equal(members, q.set.agreed.Members) {
			q.set.proposed = members
		}
		want = SyncStateSet{q.set.proposed, q.set.agreed.Epoch}
	})
	return want, want.Members != nil
}

// reviewLoop measures the slaves and keeps the in-sync set up to date. Each turn also retries puts that the fence
// holds back, so it never waits for the controller.
func (s *Server) reviewLoop() {
	ticker := time.NewTicker(reviewInterval)
	defer ticker.Stop()
	answered := make(chan error, 1)
	asking, failing := false, false
	for {
		select {
		case <-ticker.C:
		case <-s.quorum.review:
		case err := <-answered:
			if err != nil && !failing && s.ctx.Err() == nil {
				s.opts.Log.WithError(err).Warn("cannot change the in-sync set: sends wait for its old and new members")
			}
			asking, failing = false, err != nil
			continue
		case <-s.ctx.Done():
			return
		}
		if want, ok := s.quorum.propose(time.Now()); ok && !asking && s.ctx.Err() == nil {
			asking = true
			s.wg.Go(func() { answered <- s.alter(want) })
		}
	}
}

// alter takes one proposal to the controller.
func (s *Server) alter(want SyncStateSet) error {
	ctx, cancel := context.WithTimeout(s.ctx, alterTimeout)
	defer cancel()
	told, err := s.opts.Term.Alter(ctx, SyncStateSet{slices.Clone(want.Members), want.Epoch})
	if err != nil {
		return err
	}
	s.quorum.change(func() {
		set := s.quorum.set
		set.learn(told)
		if set.agreed.Epoch == want.Epoch {
			set.proposed = nil // refused
		}
	})
	if told.Epoch > want.Epoch {
		s.opts.Log.WithFields(logrus.Fields{"members": told.Members, "setEpoch": told.Epoch}).Info("the in-sync set changed")
	}
	return nil
}
