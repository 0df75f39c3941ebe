package transaction

import (
	"errors"

	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// Has reports whether a request may name a half message of this store.
func (s *Service) Has(req *remoting.EndTransactionRequest) (has bool) {
	var v message.View
	err := s.opts.Store.With(req.CommitLogOffset, 0, &v, func() {
		has = string(v.Topic) == message.TopicTransHalf && v.QueueOffset == req.TranStateTableOffset && !v.IsOtherThan(req.MsgID)
	})
	return has || errors.Is(err, store.ErrRepairing)
}

// Ended reports whether the half message at a queue offset was committed, rolled back or given up.
func (s *Service) Ended(queueOffset int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ended(queueOffset)
}

// ended is Ended for a caller that holds s.mu.
func (s *Service) ended(queueOffset int64) bool {
	s.growLedger()
	return queueOffset < s.ledger.end && !s.ledger.isOpen(queueOffset)
}

// Join lets a second send share the half message at a queue offset, and reports whether that is still open. Nobody can
// tell whose a later rollback is: the first send's may still be on its way, and the second send may commit. So from now
// on only a commit or the answer to a check ends the transaction.
func (s *Service) Join(queueOffset int64) (open bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended(queueOffset) {
		return false
	}
	s.joined[queueOffset] = s.opts.Clock.NowMillis()
	return true
}

// mayRollBack reports whether a rollback speaks for all sends of a half message. The last one has until the first
// check of a new message to finish. The caller holds s.mu.
func (s *Service) mayRollBack(queueOffset int64, fromCheck bool) bool {
	joinedAt, joined := s.joined[queueOffset]
	return !joined || (fromCheck && s.opts.Clock.NowMillis() >= joinedAt+s.rules.Load().TimeoutMs)
}

// EndedBelow returns the log offset below which Options.Commits has been told of every commit.
func (s *Service) EndedBelow() (commitLogOffset int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.endedBelow()
}

// WriteEnds appends the buffered ends to the log, without waiting for the disk.
func (s *Service) WriteEnds() error { return s.writeOps() }
