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
	s.growLedger()
	return queueOffset < s.ledger.end && !s.ledger.isOpen(queueOffset)
}

// EndedBelow returns the log offset below which Options.Commits has been told of every commit.
func (s *Service) EndedBelow() (commitLogOffset int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.endedBelow()
}

// WriteEnds appends the buffered ends to the log, without waiting for the disk.
func (s *Service) WriteEnds() error { return s.writeOps() }
