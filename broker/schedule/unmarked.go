package schedule

import (
	"bytes"
	"strconv"

	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// lookAhead is how many messages of a level RocketMQ may skip before its copies go unrecognized.
const lookAhead = 256

// unmarkedSource returns the pending message of which RocketMQ made v, or nil. Such a copy does not name its source.
// But it keeps DELAY, and RocketMQ delivers a level in order, so the source is usually the first candidate.
func (s *Service) unmarkedSource(v *message.View) (*level, int64) {
	text, ok := message.PropertyGet(v.Properties, message.PropertyDelay)
	if !ok || string(v.Topic) == message.TopicSchedule {
		return nil, 0
	}
	number, err := strconv.ParseInt(string(text), 10, 32)
	l := s.level(number)
	if err != nil || l == nil {
		return nil, 0
	}
	q := s.opts.Store.Queue(topicSchedule, l.queueID)
	if q == nil {
		return nil, 0
	}
	left := lookAhead
	for _, r := range l.backlog.runs {
		for at := r.done; at < r.end && left > 0; at, left = at+1, left-1 {
			u, ok := q.Unit(at)
			if !ok || u.CommitLogOffset >= v.CommitLogOffset {
				return nil, 0
			}
			if s.isSource(&u, v) {
				return l, at
			}
		}
	}
	return nil, 0
}

// isSource reports whether v is the same message as a pending record, in its target topic.
func (s *Service) isSource(u *store.Unit, v *message.View) bool {
	source, slice, err := s.opts.Store.Read(u.CommitLogOffset, u.Size)
	if err != nil {
		return false
	}
	defer slice.Release()
	if source.BornTimestamp != v.BornTimestamp || source.BornHost != v.BornHost ||
		source.ReconsumeTimes != v.ReconsumeTimes || !bytes.Equal(source.Body, v.Body) {
		return false
	}
	target, _ := message.PropertyGet(source.Properties, message.PropertyRealTopic)
	key, _ := message.PropertyGet(source.Properties, message.PropertyUniqKey)
	same, _ := message.PropertyGet(v.Properties, message.PropertyUniqKey)
	// Without a key, the copy of one message could cancel its twin.
	return len(key) > 0 && bytes.Equal(key, same) && bytes.Equal(target, v.Topic)
}
