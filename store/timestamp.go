package store

import (
	"cmp"
	"math"
	"slices"

	"github.com/wheelmq/wheelmq/clock"
)

const (
	// smallestSetbackMs is the fall of the wall clock from which store timestamps fall too. They sit out a smaller
	// one, such as the difference between two brokers' clocks at a failover.
	smallestSetbackMs = 1000
	// presentMs is how far a client's clock may be from the broker's when it names the present.
	presentMs = 2000
)

// setback is a place in the log where store timestamps fall, because the wall clock was set back. Between two
// setbacks the timestamps are sorted.
type setback struct {
	Offset int64 `json:"offset"` // of the first record after it
	From   int64 `json:"from"`   // the last timestamp before it, ms
	To     int64 `json:"to"`     // the first one after it, ms
}

// olderStamps describes the records that an earlier version stamped with the message clock after a step of the wall
// clock. Nothing says when that was, so searches take each of them to be from its timestamp or that plus OffsetMs.
type olderStamps struct {
	Below    int64 `json:"below"` // log offset
	OffsetMs int64 `json:"offsetMs"`
}

// other returns the second time that the record at a log offset may be from.
func (o olderStamps) other(offset, stamp int64) int64 {
	if offset < o.Below {
		return stamp + o.OffsetMs
	}
	return stamp
}

// markOlderStamps notes the older records at the first start of this version. Only Open calls it.
func (s *Store) markOlderStamps() {
	older := &s.meta.OlderStamps
	if line, ok := s.opts.Clock.(*clock.Timeline); ok && *older == (olderStamps{}) && line.OlderTimestampOffset() != 0 {
		*older = olderStamps{Below: s.LogEnd(), OffsetMs: line.OlderTimestampOffset().Milliseconds()}
	}
	older.Below = min(older.Below, s.LogEnd())
	s.older = *older
}

// takeStamp sets the store timestamp of the next records to the wall clock. Caller holds mu.
func (s *Store) takeStamp() { s.noteStamp(s.commitLog.end.Load(), clock.WallMillis(s.opts.Clock)) }

// noteStamp follows the timestamp of the record at a log offset. Caller holds mu or is Open.
func (s *Store) noteStamp(offset, stamp int64) {
	switch {
	case stamp >= s.lastStamp:
		s.lastStamp = stamp
	case stamp < s.lastStamp-smallestSetbackMs:
		s.addSetback(setback{Offset: offset, From: s.lastStamp, To: stamp})
		s.lastStamp = stamp
	}
}

// addSetback adds a setback, which recovery may find a second time, and forgets those that retention has deleted.
func (s *Store) addSetback(added setback) {
	gone := func(b setback) bool { return b.Offset < s.OldestOffset() || b.Offset == added.Offset }
	list := append(slices.DeleteFunc(slices.Clone(s.loadSetbacks()), gone), added)
	slices.SortFunc(list, func(a, b setback) int { return cmp.Compare(a.Offset, b.Offset) })
	s.setbacks.Store(&list)
}

// cutSetbacks forgets the setbacks from the log's new end on. Caller holds mu or is Open.
func (s *Store) cutSetbacks(end int64) {
	list := s.loadSetbacks()
	if i := slices.IndexFunc(list, func(b setback) bool { return b.Offset >= end }); i >= 0 {
		s.lastStamp = list[i].From
		s.setbacks.Store(new(list[:i]))
	}
}

func (s *Store) loadSetbacks() []setback {
	if list := s.setbacks.Load(); list != nil {
		return *list
	}
	return nil
}

// disorderMs returns by how much a store timestamp can be below an earlier one, or from the time that it stands for.
func (s *Store) disorderMs() (ms int64) {
	if s.older.Below > s.commitLog.min() {
		ms = max(s.older.OffsetMs, -s.older.OffsetMs)
	}
	const most = 1 << 50 // a damaged timestamp must not overflow the sum
	for _, b := range s.loadSetbacks() {
		ms = min(ms+min(b.From, most)-max(b.To, 0), most)
	}
	return ms
}

// OffsetByTime returns the first offset stored at or after timestamp, or Max. With upper it returns the one before
// the first that was stored after timestamp, or Min.
func (s *Store) OffsetByTime(q *ConsumeQueue, timestamp int64, upper bool) int64 {
	if !upper {
		return s.firstSince(q, timestamp)
	}
	return max(q.Min(), s.firstSince(q, min(timestamp, math.MaxInt64-1)+1)-1)
}

// firstSince searches the stretches between the setbacks in the order of the log.
func (s *Store) firstSince(q *ConsumeQueue, timestamp int64) int64 {
	setbacks := s.loadSetbacks()
	from := s.searchStart(setbacks, timestamp)
	for _, b := range setbacks {
		if b.Offset > from && max(b.From, s.older.other(b.Offset-1, b.From)) >= timestamp {
			at := s.firstBetween(q, from, b.Offset, timestamp)
			if u, ok := q.Unit(at); ok && u.CommitLogOffset < b.Offset {
				return at
			}
		}
		from = max(from, b.Offset)
	}
	return s.firstBetween(q, from, math.MaxInt64, timestamp)
}

// searchStart returns the log offset at which a search for a time begins. That is the start of the log, unless the
// wall clock is still repeating what it was set back by: then a time since the step means the present round, so that
// a reset to now does not return to records that seem to be from the future.
func (s *Store) searchStart(setbacks []setback, timestamp int64) (offset int64) {
	now := clock.WallMillis(s.opts.Clock)
	means := func(b setback) bool {
		return b.From > now+presentMs && timestamp >= b.To-presentMs && timestamp <= now+presentMs
	}
	for _, b := range setbacks {
		if means(b) {
			offset = b.Offset
		}
	}
	// The step may be newer than the last record. A slave's timestamps are not from its own clock.
	if end := s.LogEnd(); !s.Following() && means(setback{From: s.LastTimestamp(), To: now}) {
		return end
	}
	return offset
}

// firstBetween returns the first offset whose record is at or after the log offset from, and either stored at or
// after timestamp or not before the log offset to.
func (s *Store) firstBetween(q *ConsumeQueue, from, to, timestamp int64) int64 {
	lo, hi := q.Min(), q.Max()
	for lo < hi {
		mid := lo + (hi-lo)/2
		u, read := q.Unit(mid)
		before := u.CommitLogOffset < from && (read || mid < q.Min()) // a purge must not pass an unreadable unit
		if !before && u.CommitLogOffset < to {
			stamp, ok := s.stampNear(q, mid, hi)
			before = u.Size == FillerSize || (ok && max(stamp, s.older.other(u.CommitLogOffset, stamp)) < timestamp)
		}
		if before {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo
}

// stampNear returns the timestamp of the first readable record from an offset on, so that a damaged one does not
// mislead a search.
func (s *Store) stampNear(q *ConsumeQueue, offset, end int64) (stamp int64, ok bool) {
	const tries = 64
	for end = min(end, offset+tries); offset < end && !ok; offset++ {
		stamp, ok = s.StoreTimestamp(q, offset)
	}
	return stamp, ok
}
