package schedule

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/wheelmq/wheelmq/broker/persist"
	"github.com/wheelmq/wheelmq/internal/base/collect"
)

// Errors of Find and Remove.
var (
	// ErrNotPending means that the message does not exist or was removed.
	ErrNotPending = errors.New("schedule: no such message is pending")
	// ErrTooLate means that its level has passed the message.
	ErrTooLate = errors.New("schedule: too late: the message is no longer pending")
)

// Find locates a message, pending or not, by its level and queue offset.
func (s *Service) Find(number, queueOffset int64) (PendingMessage, error) {
	if l := s.level(number); l != nil {
		if q := s.opts.Store.Queue(topicSchedule, l.queueID); q != nil {
			if c := (cursor{s: s, l: l, q: q, at: queueOffset, end: min(queueOffset+1, q.Max())}); c.read() {
				return c.head, nil
			}
		}
	}
	return PendingMessage{}, ErrNotPending
}

// Waits reports whether a message that Find has located is still pending.
func (s *Service) Waits(p PendingMessage) bool {
	l := s.level(p.Level)
	s.mu.Lock()
	defer s.mu.Unlock()
	return !l.removed.Has(p.QueueOffset) && l.backlog.waits(p.QueueOffset)
}

func (s *Service) level(number int64) *level {
	return collect.First(s.levels, func(l *level) bool { return l.number == number })
}

// Remove calls put if a message is still pending, and never delivers the message once put has succeeded. put must
// append a record that supersedes it (message.Supersedes.OfLevel), by which a start recognizes the removal.
func (s *Service) Remove(p PendingMessage, realTopic []byte, put func() error) error {
	l := s.level(p.Level)
	l.turn.Lock()
	defer l.turn.Unlock()
	if err := s.beginRemoval(l, p.QueueOffset); err != nil {
		return err
	}
	err := put()
	s.mu.Lock()
	l.removingFrom = 0
	if err == nil {
		s.markRemoved(l, p.QueueOffset)
		if p.QueueOffset < l.counted {
			s.topics.OfBytes(realTopic).Pending--
		}
	}
	s.mu.Unlock()
	l.headsStale.Store(true)
	s.loop.Wake()
	return err
}

func (s *Service) beginRemoval(l *level, offset int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case l.removed.Has(offset):
		return ErrNotPending
	case !l.backlog.waits(offset):
		return ErrTooLate
	}
	l.removingFrom = s.opts.Store.MaxCommitLogOffset()
	return nil
}

// markRemoved adds a unit to the removed ones. The caller holds mu.
func (s *Service) markRemoved(l *level, offset int64) {
	if l.removed.Add(offset) {
		l.removedCount.Add(1)
		s.progress++
	}
}

// passRemoved forgets the removed units in [from, to) and returns their number. The caller holds Service.mu.
func (l *level) passRemoved(from, to int64) int64 {
	n := l.removed.Remove(from, to)
	l.removedCount.Add(-n)
	return n
}

func (s *Service) isRemoved(l *level, offset int64) bool {
	if l.removedCount.Load() == 0 {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return l.removed.Has(offset)
}

// RemovedIn returns how many removed messages the levels of a stopped store have not passed yet. RocketMQ would
// deliver them.
func RemovedIn(config persist.Dir) (n int64, err error) {
	var table offsetTable
	if err := config.Load(fileName, &table); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, fmt.Errorf("schedule: %w", err)
	}
	for _, removed := range table.Removed {
		n += removed.Count()
	}
	return n, nil
}
