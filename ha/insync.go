package ha

import (
	"context"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/failover/quorum"
)

const (
	reviewInterval = 100 * time.Millisecond
	alterTimeout   = 3 * time.Second
)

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
		case <-s.replicas.review:
		case err := <-answered:
			if err != nil && !failing && s.ctx.Err() == nil {
				s.opts.Log.WithError(err).Warn("cannot change the in-sync set: sends wait for its old and new members")
			}
			asking, failing = false, err != nil
			continue
		case <-s.ctx.Done():
			return
		}
		if want, ok := s.replicas.propose(); ok && !asking && s.ctx.Err() == nil {
			asking = true
			s.wg.Go(func() { answered <- s.alter(want) })
		}
	}
}

// alter takes one proposal to the controller.
func (s *Server) alter(want quorum.Set) error {
	ctx, cancel := context.WithTimeout(s.ctx, alterTimeout)
	defer cancel()
	told, err := s.opts.Term.Alter(ctx, SyncStateSet{slices.Clone(want.Members), want.Epoch})
	if err != nil {
		return err
	}
	s.replicas.change(func() { s.replicas.quorum.Answered(want, quorum.Set(told)) })
	if told.Epoch > want.Epoch {
		s.opts.Log.WithFields(logrus.Fields{"members": told.Members, "setEpoch": told.Epoch}).Info("the in-sync set changed")
	}
	return nil
}
