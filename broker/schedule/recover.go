package schedule

import (
	"fmt"
	"math"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/message"
)

// recover rebuilds the backlogs from the saved offsets, the queues, and the copies stored since the last save.
func (s *Service) recover() error {
	copiesFrom := s.file.load()
	for _, l := range s.levels {
		l.backlog.exact = s.opts.InOrder
		if q := s.opts.Store.Queue(topicSchedule, l.queueID); q != nil {
			if err := s.worker.scan(l, q, math.MaxInt); err != nil {
				return fmt.Errorf("schedule: level %d: %w", l.number, err)
			}
		}
	}
	from := never
	s.standby.tail = due.Tail{Store: s.opts.Store, At: copiesFrom}
	if first, pending := s.pinned(); pending && !s.opts.Standby {
		from = max(copiesFrom, first) // a copy always follows its source
	}
	return s.opts.Scan.Add(due.Search{
		Store: s.opts.Store, WireClock: s.opts.WireClock, Log: s.opts.Log, Subject: "delivered delay-level messages",
		From: from, Match: s.matchCopy, Done: s.finishRecovery,
	})
}

func (s *Service) finishRecovery(copies int) error {
	if copies > 0 && s.opts.Differences != nil {
		s.opts.Differences.Use(difference.DelayedCopiesRecognised)
	}
	configured := len(s.opts.Levels.Get())
	for _, l := range s.levels {
		l.backlog.sweep()
		l.counted = l.backlog.lowest()
		if q := s.opts.Store.Queue(topicSchedule, l.queueID); q != nil {
			s.worker.refreshHeads(l, q)
		}
		if n := l.backlog.count(); n > 0 && l.number > int64(configured) {
			s.opts.Log.WithFields(logrus.Fields{"level": l.number, "levels": configured, "messages": n}).
				Warn("a level removed from messageDelayLevel still holds messages; they will be delivered when due")
		}
	}
	return s.register()
}

// matchCopy applies a copy or a removal of a pending message to its level, and reports whether it was a copy.
func (s *Service) matchCopy(record *message.View) bool {
	if string(record.Topic) == message.TopicTimer {
		if sup, ok := message.SupersedesOf(record.Properties); ok && sup.OfLevel() {
			if l, offset := s.unitAt(sup.LogOffset); l != nil {
				s.markRemoved(l, offset)
			}
			return false
		}
	}
	l, offset := s.sourceOf(record)
	if l == nil {
		return false
	}
	// Skipped units leave no copy. Each would otherwise remain as a run of its own.
	first := offset
	for l.removed.Has(first - 1) {
		first--
	}
	for l.passRemoved(first, offset+1); first <= offset; first++ {
		l.backlog.remove(first)
	}
	s.progress++
	return true
}

// sourceOf returns the level and queue offset of the undelivered message of which record is a copy, or nil.
func (s *Service) sourceOf(record *message.View) (l *level, offset int64) {
	source, marked := due.SourceOf(record.Properties, s.opts.Store.Epoch())
	if marked {
		l, offset = s.unitAt(source)
	}
	// RocketMQ's send-back keeps the mark of an earlier delay.
	if l == nil && s.unmarked && (!marked || record.ReconsumeTimes > 0) {
		return s.unmarkedSource(record)
	}
	return l, offset
}

// unitAt returns the level and queue offset of the undelivered message at a log offset, or nil.
func (s *Service) unitAt(commitLogOffset int64) (*level, int64) {
	v, slice, err := s.opts.Store.Read(commitLogOffset, 0)
	if err != nil {
		return nil, 0
	}
	defer slice.Release()
	l := s.level(int64(v.QueueID) + 1)
	if string(v.Topic) != message.TopicSchedule || l == nil || !l.backlog.waits(v.QueueOffset) {
		return nil, 0
	}
	return l, v.QueueOffset
}

// pinned returns the log offset of the first undelivered record, if any.
func (s *Service) pinned() (commitLogOffset int64, pending bool) {
	for _, l := range s.levels {
		q := s.opts.Store.Queue(topicSchedule, l.queueID)
		if q == nil {
			continue
		}
		u, ok := q.Unit(max(l.backlog.lowest(), q.Min()))
		if ok && (!pending || u.CommitLogOffset < commitLogOffset) {
			commitLogOffset, pending = u.CommitLogOffset, true
		}
	}
	return commitLogOffset, pending
}
