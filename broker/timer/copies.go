package timer

import (
	"bytes"
	"maps"

	"github.com/wheelmq/wheelmq/message"
)

// copySet holds copies from the log until their pending messages are found. The zero value is empty.
type copySet[K comparable] struct {
	byKey map[K]seenCopy
	from  int64 // no copy has a lower log offset
}

// seenCopy stands for the copies with one key.
type seenCopy struct {
	logOffset int64 // of the first
	until     int64 // last second that may hold their messages
	count     int32
}

func (s *copySet[K]) len() int { return len(s.byKey) }

func (s *copySet[K]) has(key K) bool { return s.byKey[key].count > 0 }

// add adds a copy. Copies are added in log order.
func (s *copySet[K]) add(key K, commitLogOffset, until int64) {
	if s.byKey == nil {
		s.byKey = make(map[K]seenCopy)
	}
	if len(s.byKey) == 0 {
		s.from = commitLogOffset
	}
	c, known := s.byKey[key]
	if !known {
		c.logOffset = commitLogOffset
	}
	s.byKey[key] = seenCopy{c.logOffset, max(c.until, until), c.count + 1}
}

// take removes one copy, if there is one. Its message's bucket then keeps it within the reach of a recovery.
func (s *copySet[K]) take(key K, b *bucket) bool {
	c, found := s.byKey[key]
	if !found {
		return false
	}
	c.count--
	if c.count == 0 {
		delete(s.byKey, key)
	} else {
		s.byKey[key] = c
	}
	b.copiedAt(c.logOffset)
	return true
}

// expire drops the copies whose seconds are done, and reports whether copiesFrom has changed.
func (s *copySet[K]) expire(lowWatermark int64) bool {
	before := s.copiesFrom()
	s.from = never
	maps.DeleteFunc(s.byKey, func(_ K, c seenCopy) bool {
		if c.until >= lowWatermark {
			s.from = min(s.from, c.logOffset)
		}
		return c.until < lowWatermark
	})
	if len(s.byKey) == 0 {
		s.byKey = nil // a map never shrinks
	}
	return s.from != before
}

// copiesFrom returns the log offset from which a recovery must search, or never.
func (s *copySet[K]) copiesFrom() int64 {
	if len(s.byKey) == 0 {
		return never
	}
	return s.from
}

// copiedAt records that a message of the bucket has a copy at or after a log offset.
func (b *bucket) copiedAt(commitLogOffset int64) {
	if !b.begun || commitLogOffset < b.copiesFrom {
		b.begun, b.copiesFrom = true, commitLogOffset
	}
}

// masterCopies are the copies that other brokers of the group have made.
type masterCopies struct {
	marked    copySet[int64]  // by the source's log offset; only on a standby
	unmarked  copySet[uint64] // RocketMQ's, by due.Fingerprint
	expiredAt int64           // low watermark of the last expiry
}

func (c *masterCopies) len() int { return c.marked.len() + c.unmarked.len() }

// expireCopies drops the copies that have no message here, such as those of messages older than the replica.
func (s *state) expireCopies() {
	c := &s.copies
	low := min(s.timelines[delayTimeline].wheel.LowWatermark(), s.timelines[absoluteTimeline].wheel.LowWatermark())
	if low == c.expiredAt {
		return
	}
	c.expiredAt = low
	if marked, unmarked := c.marked.expire(low), c.unmarked.expire(low); marked || unmarked {
		s.version++
	}
}

// isRocketMQCopy reports whether a record without a source is a timer message that RocketMQ has delivered.
func isRocketMQCopy(v *message.View) bool {
	return message.PropertyValue(v.Properties, message.PropertyTimerDequeueMs) != nil &&
		bytes.Equal(message.PropertyValue(v.Properties, message.PropertyRealTopic), v.Topic)
}

// lastSecondOf returns the last second in which the source of a copy may be due.
func (r *records) lastSecondOf(v *message.View) int64 {
	out, _ := message.TimerOutOf(v.Properties)
	return (out - message.WallOffsetOf(v.Properties) + r.precisionMs) / 1000
}
