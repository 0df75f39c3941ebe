package explain

import "github.com/wheelmq/wheelmq/admin"

// State is the state of a message.
type State string

// The states of a message, overall and per group.
const (
	Stored     State = "stored"     // in its topic, to be consumed
	Delayed    State = "delayed"    // waits at a delay level
	Timer      State = "timer"      // waits for its due time
	Cancelled  State = "cancelled"  // recalled, cancelled or replaced before it was due
	Half       State = "half"       // its transaction is open
	RolledBack State = "rolledBack" // the producer rolled it back
	GivenUp    State = "givenUp"    // the producer answered no check
	InFlight   State = "inFlight"   // handed out by a pop and not acknowledged
	Retried    State = "retried"    // consumption failed and will be retried
	Dead       State = "dead"       // in the dead-letter queue
	Parked     State = "parked"     // its topic refuses it, or was deleted
	Filtered   State = "filtered"   // no subscription matches it
	Consumed   State = "consumed"
	Expired    State = "expired"   // deleted by retention or with its topic, or past its time to live
	Duplicate  State = "duplicate" // dropped, because it repeats another message
	Unknown    State = "unknown"   // it waits no more, and no record says why
	// Unsubscribed is the state in a lite group that has never had a subscriber of the message's lite topic.
	Unsubscribed State = "unsubscribed"
	// OtherLane is the state in a group that leaves the message to its lane or to its base.
	OtherLane State = "otherLane"
)

// Explanation is where a message is, and why.
type Explanation struct {
	MsgID     string `json:"msgId"`
	Topic     string `json:"topic"` // the real topic, also while it waits in a system topic
	LiteTopic string `json:"liteTopic,omitempty"`
	State     State  `json:"state"`
	Sentence  string `json:"sentence"`
	// DueMs is the next due time in Unix milliseconds, or 0.
	DueMs   int64    `json:"dueMs,omitempty"`
	Timing  *Timing  `json:"timing,omitempty"` // nil until it has reached its topic
	Groups  []Group  `json:"groups"`           // the consumers of its topic
	Records []Record `json:"records"`          // oldest first

	Duplicates admin.Duplicates `json:"duplicates,omitzero"`
	// OtherTopics have a later message with the same ID, which the explanation does not cover.
	OtherTopics []string `json:"otherTopics,omitempty"`

	TimerKey string   `json:"timerKey,omitempty"`
	Run      string   `json:"run,omitempty"`     // its place in its series, in words
	Changes  []string `json:"changes,omitempty"` // what was done to it while it waited, oldest first
	// Story has the messages with the key that was asked for, oldest first. EarlierMs is the Options.ToMs for older ones, or 0.
	Story     []Explanation `json:"story,omitempty"`
	EarlierMs int64         `json:"earlierMs,omitempty"`

	onlyCancels  bool
	lacksSubject bool  // Sentence is about the message, and begins with its verb
	lead         Group // otherwise the group that Sentence is about, if any
}

// is sets the state, and a sentence whose subject is the message.
func (e *Explanation) is(state State, says string) {
	e.State = state
	e.Sentence, e.lacksSubject = says, true
}

// Record is where one record of the message is.
type Record struct {
	Topic       string `json:"topic"`
	Broker      string `json:"broker"`
	QueueID     int32  `json:"queueId"`
	QueueOffset int64  `json:"queueOffset"`
	OffsetMsgID string `json:"offsetMsgId"`
	StoreMs     int64  `json:"storeMs"` // ms since the epoch
}

func recordsOf(list []event) []Record {
	records := make([]Record, len(list))
	for i, m := range list {
		records[i] = Record{
			Topic: m.Topic, Broker: m.Broker, QueueID: m.QueueID,
			QueueOffset: m.QueueOffset, OffsetMsgID: m.OffsetMsgID, StoreMs: m.StoreMs,
		}
	}
	return records
}

// Group is the state of the message in one consumer group.
type Group struct {
	Group string `json:"group"`
	State State  `json:"state"`
	Says  string `json:"says"`
	AtMs  int64  `json:"atMs,omitempty"`  // when it was consumed (from a trace) or dead-lettered
	DueMs int64  `json:"dueMs,omitempty"` // when it is redelivered
	Steps []Step `json:"steps,omitempty"` // where the time went after the delivery

	inferred      bool  // only its committed offset says that it has consumed the message
	unknownFilter bool  // the broker does not know its filter, which may have excluded the message
	retries       int32 // that it needed to consume the message
	handed        bool  // it reads a closed lane's copy

	receivedMs int64 // when a consumer took it; 0 if unknown
	untracked  bool  // its consumers keep their own offsets
	replaced   bool  // the queue in which it had the message was deleted
	blocked    bool  // the message blocks its queue, or lies behind one that does
}

// urgency orders groups by their states. Within a state, a blocked group explains a delay best, and an untracked one not at all.
func (g *Group) urgency() int {
	urgency := 3 * rank[g.State]
	switch {
	case g.blocked:
		urgency++
	case g.untracked:
		urgency--
	}
	return urgency
}

// rank orders the groups' states by urgency; the highest becomes the message's state.
var rank = map[State]int{
	Expired: 1, Cancelled: 1, Filtered: 2, OtherLane: 1, Unsubscribed: 3, Consumed: 4, Stored: 5, InFlight: 6, Retried: 7, Dead: 8, Parked: 8,
}
