package store

import "sort"

// Unconfirmed reports whether recovery has published records that no master has confirmed since. A new master may
// lack them, and a consumer that read them would skip the messages that take their queue offsets.
//
// For example, a master appends the record with queue offset 7 and is killed before a slave has it. The slave is elected and
// gives offset 7 to another message. The first broker restarts and recovers its own 7. A consumer that read it would commit 8.
//
// So consumers are served only up to Confirmed, until a master has confirmed the rest or the log is truncated. Each checkpoint
// saves that offset, because a second restart would otherwise take the whole checkpointed log for confirmed. Recovery cannot
// just drop the doubtful tail: it may hold acknowledged records, and this broker may be the one that is elected.
func (s *Store) Unconfirmed() bool { return s.unconfirmed.Load() }

// Confirmed is Published without the records that make the store Unconfirmed.
func (s *Store) Confirmed() int64 {
	if s.Unconfirmed() {
		return s.confirmedAtOpen
	}
	return s.Published()
}

// ConfirmedMax returns the offset after the last record of a queue that lies below Confirmed.
func (s *Store) ConfirmedMax(q *ConsumeQueue) int64 {
	if !s.Unconfirmed() {
		return q.Max()
	}
	first, end := q.Min(), q.Max()
	unconfirmed := func(offset int64) bool {
		u, ok := q.Unit(offset)
		return !ok || !u.endsBy(s.confirmedAtOpen)
	}
	// The search starts at the end, because recovery has just written those units and older ones may be on the disk.
	back := int64(1)
	for end-back >= first && unconfirmed(end-back) {
		back *= 2
	}
	from := max(first, end-back)
	return from + int64(sort.Search(int(end-from), func(i int) bool { return unconfirmed(from + int64(i)) }))
}

// recallConfirmed takes from the last checkpoint how much of a replica's recovered log was confirmed.
func (s *Store) recallConfirmed() {
	confirmed := s.meta.logEnd()
	if s.meta.Unconfirmed {
		confirmed = s.meta.Confirmed
	}
	s.confirmedAtOpen = min(confirmed, s.LogEnd())
	s.unconfirmed.Store(s.meta.Unconfirmed || confirmed < s.LogEnd())
}

// markConfirmed prepares the checkpoint for recallConfirmed. Caller holds flushMu.
func (s *Store) markConfirmed() {
	s.meta.Unconfirmed, s.meta.Confirmed = s.Unconfirmed(), 0
	if s.meta.Unconfirmed {
		s.meta.Confirmed = s.confirmedAtOpen
	}
}
