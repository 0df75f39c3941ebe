package delayed

import (
	"bytes"

	"github.com/wheelmq/wheelmq/message"
)

// Moved counts how often the log range [from, to) has moved a message of a topic that waited before it, to another time or
// to another broker group. A sweep meanwhile may have missed such a message. Unreadable records count too.
func (s *Set) Moved(topic string, from, to int64) (n int64) {
	unread, _ := s.Store.Walk(s.Store.Queue([]byte(message.TopicTimer), 0), from, to, func(v *message.View) error {
		sup, ok := message.SupersedesOf(v.Properties)
		if !ok || sup.Root >= from || string(Topic(v)) != topic {
			return nil
		}
		if job, _ := message.PropertyGet(v.Properties, message.PropertyJob); sup.Generation > 0 || bytes.HasPrefix(job, []byte(message.JobLeft)) {
			n++
		}
		return nil
	})
	return n + unread
}
