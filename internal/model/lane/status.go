package lane

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/wheelmq/wheelmq/internal/text/plural"
)

// MaxCounted is the number of a lane's unread records that a broker looks at for Status.Waiting.
const MaxCounted = 100_000

// Status describes a lane.
type Status struct {
	Group string `json:"group"`
	Base  string `json:"base"`
	Name  string `json:"name"`
	State string `json:"state"`
	// Former is set if the group is no lane any more, or was deleted.
	Former  bool  `json:"former,omitempty"`
	Members int   `json:"members"`
	IdleMs  int64 `json:"idleMs,omitempty"`
	// NoBase is set if the base does not exist, and NoTopic if neither it nor the lane is known to read a topic.
	NoBase  bool `json:"noBase,omitempty"`
	NoTopic bool `json:"noTopic,omitempty"`
	// AbsentMs is for how long an open lane has had no member. It counts from the start of the master at most.
	AbsentMs int64 `json:"absentMs,omitempty"`
	// Waiting counts the lane's messages that it has not consumed and the base has not got. With More there may be more.
	Waiting int64 `json:"waiting"`
	More    bool  `json:"more,omitempty"`
	// Retries counts the lane's retries that are not due yet.
	Retries    int64 `json:"retries"`
	HandedOver int64 `json:"handedOver"`
}

// A Claim says that a stored message entered its queue while a lane was open.
type Claim struct {
	Group string `json:"group"`
	Base  string `json:"base"`
	// Closed is set if that opening has ended. Settled then means that the base has all that the lane left in queues.
	Closed  bool `json:"closed,omitempty"`
	Settled bool `json:"settled,omitempty"`
	// Unlisted is set if this broker knows of no read of the message's topic by the lane or its base during that opening. An
	// open lane gets the message as soon as one of them reads the topic. A closed one has left it to the base.
	Unlisted bool `json:"unlisted,omitempty"`
}

// A Query selects lanes. It is the body of remoting.GetLanes.
type Query struct {
	// Group, if set, selects the lane with this group and the lanes of this base.
	Group string `json:"group,omitempty"`
	// Count asks for Status.Waiting, which reads messages.
	Count bool `json:"count,omitempty"`
	// Message, if set, asks for the claims on a message.
	Message *Message `json:"message,omitempty"`
}

// A Message names a stored message of a lane.
type Message struct {
	Topic     string `json:"topic"`
	Lane      string `json:"lane"`
	LogOffset int64  `json:"logOffset"`
	// Unlisted asks for the claims with that flag too. Commands of earlier releases would take them for ordinary ones.
	Unlisted bool `json:"unlisted,omitempty"`
}

// An Answer is the reply to a Query.
type Answer struct {
	Lanes  []Status `json:"lanes"`
	Claims []Claim  `json:"claims,omitempty"`
}

// Add merges the status of the same lane on another broker group.
func (s *Status) Add(other Status) {
	if s.State == Closed || other.State == Open {
		s.State = other.State
	}
	s.Former = s.Former && other.Former
	s.NoBase = s.NoBase && other.NoBase
	s.NoTopic = s.NoTopic && other.NoTopic
	s.Members = max(s.Members, other.Members) // a member connects to every broker
	s.AbsentMs = max(s.AbsentMs, other.AbsentMs)
	s.Waiting += other.Waiting
	s.More = s.More || other.More
	s.Retries += other.Retries
	s.HandedOver += other.HandedOver
}

// WaitingText returns Waiting in words, such as "3 messages" or "at least 99994 messages".
func (s *Status) WaitingText() string {
	if s.More {
		return "at least " + plural.Count(s.Waiting, "message")
	}
	return plural.Count(s.Waiting, "message")
}

// Busy says why the lane's group and its base must not be deleted yet.
func (s *Status) Busy() error {
	switch s.State {
	case Open:
		return fmt.Errorf("the lane %s of %s is open; close it first", s.Name, s.Base)
	case Closing:
		return fmt.Errorf("the lane %s is still handing over to %s (retries that are not due yet: %d); try again later",
			s.Name, s.Base, s.Retries)
	}
	return nil
}

// Warning says that the base of a lane does not exist, or is empty.
func (s *Status) Warning() string {
	if !s.NoBase || s.State != Open {
		return ""
	}
	return fmt.Sprintf("the base %s of the lane %s does not exist, so no group leaves these messages to %s: check its attribute %s",
		s.Base, s.Name, s.Group, AttributeOf)
}

// PropertyLeft names the original of a hand-over's copy: group, topic, queue and log offset, with spaces between them.
const PropertyLeft = "__WMQ_LEFT"

// A Source is a value of PropertyLeft.
type Source struct {
	Group, Topic []byte
	QueueID      int32
	At           int64
}

// FormatSource returns a value of PropertyLeft.
func FormatSource(group, topic string, queueID int32, at int64) string {
	return fmt.Sprintf("%s %s %d %d", group, topic, queueID, at)
}

// ParseSource allocates nothing for a valid value. The result aliases value.
func ParseSource(value []byte) (src Source, ok bool) {
	space := []byte(" ")
	src.Group, value, _ = bytes.Cut(value, space)
	src.Topic, value, _ = bytes.Cut(value, space)
	queue, at, _ := bytes.Cut(value, space)
	id, err := strconv.ParseInt(string(queue), 10, 32)
	if err == nil {
		src.QueueID = int32(id)
		src.At, err = strconv.ParseInt(string(at), 10, 64)
	}
	return src, err == nil
}
