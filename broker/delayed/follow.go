package delayed

import (
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/message"
)

// Delta is a message that entered the set, or left it other than by delivery.
type Delta struct {
	Topic []byte // valid during the call
	DueMs int64  // on the wall clock
	N     int32  // 1 or -1
	// Estimated marks a removal that may have missed, such as a recall, or whose DueMs is only close.
	Estimated bool
}

// Follow visits the deltas that the log range [from, to) records. A message's arrival precedes its removal.
func (s *Set) Follow(from, to int64, visit func(Delta)) (unread int64) {
	offset := clock.WallOffsetMillis(s.Clock)
	for _, q := range append(s.Store.Queues(message.TopicSchedule), s.Store.Queue([]byte(message.TopicTimer), 0)) {
		n, _ := s.Store.Walk(q, from, to, func(v *message.View) error {
			s.deltas(v, offset, visit)
			return nil
		})
		unread += n
	}
	return unread
}

func (s *Set) deltas(v *message.View, wallOffsetMs int64, visit func(Delta)) {
	if due, topic, ok := message.PendingFirst(v.Properties); ok {
		visit(Delta{Topic: topic, DueMs: due.OnWall(wallOffsetMs), N: 1})
		return
	}
	props := message.TimerPropertiesOf(v.Properties)
	due, _ := message.ParseDue(props.DueMs)
	d := Delta{Topic: props.RealTopic, DueMs: due.OnWall(wallOffsetMs), N: 1}
	switch sup, supersedes := message.ParseSupersedes(props.Supersedes); {
	case string(v.Topic) == message.TopicSchedule:
	case supersedes && sup.Generation == 0:
		d.N = -1
	case supersedes:
		visit(s.removal(d.Topic, &sup, wallOffsetMs))
	case props.DelUniqKey != nil:
		d.N, d.Estimated = -1, true
	}
	visit(d)
}

// removal returns the delta of a superseded message. Only its second is known once retention has deleted it.
func (s *Set) removal(topic []byte, sup *message.Supersedes, wallOffsetMs int64) Delta {
	var old message.View
	var due message.Due
	known := false
	if s.Store.With(sup.LogOffset, 0, &old, func() { due, known = message.DueOf(old.Properties) }) != nil || !known {
		due = message.Due{Ms: (sup.Second + 1) * 1000, Wall: sup.Wall}
	}
	return Delta{Topic: topic, DueMs: due.OnWall(wallOffsetMs), N: -1, Estimated: !known}
}
