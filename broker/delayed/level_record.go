package delayed

import "github.com/wheelmq/wheelmq/message"

// LevelRecord returns the log offset of the record that a delay-level message's ID names, whether it is pending or not.
func (s *Set) LevelRecord(id string) (commitLogOffset int64, ok bool) {
	level, queueOffset, ok := parseLevelID(id)
	if !ok || level == 0 {
		return 0, false
	}
	q := s.Store.Queue([]byte(message.TopicSchedule), int32(level-1))
	if q == nil {
		return 0, false
	}
	u, ok := q.Unit(queueOffset)
	return u.CommitLogOffset, ok
}
