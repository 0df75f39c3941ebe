package control

import (
	"errors"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/broker/virtualtime"
)

// Errors to test with errors.Is.
var (
	// ErrRealClock means that the server has no virtual clock to advance.
	ErrRealClock = errors.New("this server runs on the real clock: start it with a virtual one")
	// ErrNotFound is wrapped for a fault, snapshot, topic or group that does not exist.
	ErrNotFound = admin.ErrNotFound
	// ErrRefused is wrapped for a temporary refusal, such as a full disk or a busy broker.
	ErrRefused = admin.ErrRefused
	// ErrTooLate is wrapped for a pending message that is delivered, or on its way.
	ErrTooLate = errors.New("too late")
	// ErrInvalid is wrapped for an invalid rule or request.
	ErrInvalid = admin.ErrInvalid
)

// Errors that stop the clock from advancing.
var (
	// ErrNothingPending is wrapped when there is no due instant to go to.
	ErrNothingPending = virtualtime.ErrNothingPending
	// ErrLimit is wrapped when the limit was reached before the condition held.
	ErrLimit = virtualtime.ErrLimit
	// ErrBusy is wrapped when clients did not finish their messages; the text names both.
	ErrBusy = virtualtime.ErrBusy
)

// ClockState describes the message clock.
type ClockState struct {
	Virtual   bool  `json:"virtual"`
	NowMs     int64 `json:"nowMs"`               // ms since the Unix epoch
	NextDueMs int64 `json:"nextDueMs,omitempty"` // of the earliest pending message; 0: nothing is pending
	Pending   int64 `json:"pending"`             // messages that wait for their time
	AutoSkip  bool  `json:"autoSkip"`
}

// Moved is the result of advancing the clock.
type Moved struct {
	FromMs    int64 `json:"fromMs"` // ms since the Unix epoch
	NowMs     int64 `json:"nowMs"`
	Steps     int   `json:"steps"`     // due times visited
	Delivered int64 `json:"delivered"` // messages that came due
	// Warning names the clients that the clock stopped waiting for, if any.
	Warning string `json:"warning,omitempty"`
}

// Until is a condition to turn the clock towards; all parts that are set must hold.
type Until struct {
	Topic    string `json:"topic,omitempty"`    // has at least Messages messages
	Messages int64  `json:"messages,omitempty"` // 0 counts as 1 with a Topic
	Group    string `json:"group,omitempty"`    // has consumed at least Consumed messages
	Consumed int64  `json:"consumed,omitempty"` // 0 counts as 1 with a Group
	Idle     bool   `json:"idle,omitempty"`     // nothing is pending and no client is busy
}

// Message is a message in a queue.
type Message struct {
	Topic           string            `json:"topic"`
	QueueID         int32             `json:"queueId"`
	QueueOffset     int64             `json:"queueOffset"`
	CommitLogOffset int64             `json:"commitLogOffset"`
	MsgID           string            `json:"msgId"`       // the client's (UNIQ_KEY)
	OffsetMsgID     string            `json:"offsetMsgId"` // address and log offset
	Tags            string            `json:"tags,omitempty"`
	Keys            string            `json:"keys,omitempty"`
	BornMs          int64             `json:"bornMs"`
	StoreMs         int64             `json:"storeMs"`
	ReconsumeTimes  int32             `json:"reconsumeTimes"`
	Properties      map[string]string `json:"properties,omitempty"`
	Body            []byte            `json:"body"` // base64 in JSON
	// Compressed is the format of a Body that is listed as it is stored: ZLIB, GZIP, LZ4 or ZSTD. A list decompresses bodies
	// of up to 4 MiB, and 32 MiB in all.
	Compressed string `json:"compressed,omitempty"`
}

// Pending is a message that waits for its time.
type Pending struct {
	Message        // as it will be delivered, except for its offsets
	ID      string `json:"id"`              // valid while pending; rescheduling changes it
	DueMs   int64  `json:"dueMs"`           // ms since the Unix epoch
	Level   int    `json:"level,omitempty"` // delay level, 0 for a timer
	Service string `json:"service"`         // schedule or timer
	// Orphaned says why it will be parked instead of delivered: its topic was deleted.
	Orphaned string `json:"orphaned,omitempty"`
}

// PendingFilter selects pending messages: all parts that are set must hold.
type PendingFilter struct {
	Topic string `json:"topic,omitempty"` // the target topic
	Key   string `json:"key,omitempty"`   // one of their keys, or the client's message ID
	// FromMs (inclusive) and ToMs (exclusive) bound the due time, in Unix ms; 0 means no bound.
	FromMs int64 `json:"fromMs,omitempty"`
	ToMs   int64 `json:"toMs,omitempty"`
	// After is Next of the page before, "" for the first one.
	After string `json:"after,omitempty"`
	Limit int    `json:"limit,omitempty"` // messages of a page; MaxPageBytes may end it sooner
	// Property is one of their properties, as name=value.
	Property string `json:"property,omitempty"`
	// Find lets Key also be a timer's name (WMQ_TIMER_KEY), an offset message ID, or a Pending.ID that a message has or
	// had before it was rescheduled. A Key with blanks also finds the messages that have all its words among their keys.
	Find bool `json:"find,omitempty"`
	// OwnID is Key without its "@group", if it reads as a Pending.ID of this broker group. Find looks for both.
	OwnID string `json:"ownId,omitempty"`
}

// PendingPage is one page of the pending messages that a filter selects.
type PendingPage struct {
	// Total counts the matches on all pages, up to MaxTotal; AtLeast reports that there are more. Only the first page
	// has it. CountPending has no such limit.
	Total   int64     `json:"total"`
	AtLeast bool      `json:"atLeast,omitempty"`
	Pending []Pending `json:"pending"`
	Next    string    `json:"next,omitempty"` // for After; "": there are no more
	// Unread counts unreadable records, which are logged. If it is not 0, the page may lack messages or list
	// cancelled ones.
	Unread int64 `json:"unread,omitempty"`
	// Scanned says why a search for a Key had to read other messages too. It is "" if an index answered.
	Scanned string `json:"scanned,omitempty"`
	// InTransit counts the messages with the Key that are on their way to another broker group. The page may lack them
	// until that group has confirmed them.
	InTransit int64 `json:"inTransit,omitempty"`
}

// MaxTotal caps PendingPage.Total, so that a first page stays fast with millions of matches.
const MaxTotal = 10_000

// PendingCount is how many pending messages are for one topic, or due within one step of time. One
// with neither counts the records that cannot be read.
type PendingCount struct {
	Topic    string `json:"topic,omitempty"`
	FromMs   int64  `json:"fromMs,omitempty"` // the step begins with this instant, ms since the Unix epoch
	Messages int64  `json:"messages"`
}

// Parked is a message that its topic refused permanently.
type Parked struct {
	Message        // the parked record, with its target topic and queue
	ID      string `json:"id"`
	Service string `json:"service"` // schedule or timer
	Reason  string `json:"reason"`  // why the topic refused it
}

// Produce is a message to store as if a client had sent it.
type Produce struct {
	Topic      string            `json:"topic"`
	QueueID    *int32            `json:"queueId,omitempty"` // nil: each queue in turn
	Tags       string            `json:"tags,omitempty"`
	Keys       string            `json:"keys,omitempty"`
	DelayLevel int               `json:"delayLevel,omitempty"`
	Properties map[string]string `json:"properties,omitempty"`
	Body       []byte            `json:"body"`
}

// Produced says where a message was stored. For a delayed one that is where it waits.
type Produced struct {
	MsgID       string `json:"msgId"`
	OffsetMsgID string `json:"offsetMsgId"`
	QueueID     int32  `json:"queueId"`
	QueueOffset int64  `json:"queueOffset"`
	// Duplicate says that nothing was stored. The other fields then describe the message that came first.
	Duplicate bool `json:"duplicate,omitempty"`
}

// Lag is how far a group is behind on a topic.
type Lag struct {
	Group string `json:"group"`
	Topic string `json:"topic"`
	Lag   int64  `json:"lag"` // messages not committed
}

// Difference is something that clients relied on and the real broker lacks.
type Difference struct {
	Name  string `json:"name"` // as in docs/reference/differences.md
	Count int64  `json:"count"`
	Real  string `json:"real"` // what the real 5.5.0 does
	Ours  string `json:"ours"`
	// Benign means that a test can expect the same result on RocketMQ. Such differences are not logged.
	Benign bool `json:"benign,omitempty"`
}

// Exchange is one request and its answer.
type Exchange struct {
	At       time.Time     `json:"at"`     // real time
	Server   string        `json:"server"` // broker or namesrv
	Client   string        `json:"client"` // host:port, and the client ID once known
	Code     int32         `json:"code"`
	Name     string        `json:"name"`            // RocketMQ's constant, e.g. SEND_MESSAGE_V2
	Topic    string        `json:"topic,omitempty"` // of the request
	Group    string        `json:"group,omitempty"`
	QueueID  string        `json:"queueId,omitempty"`
	Offset   string        `json:"offset,omitempty"` // asked for, committed or stored at
	Result   string        `json:"result"`           // the response code's name; held, dropped, oneway …
	Remark   string        `json:"remark,omitempty"`
	Duration time.Duration `json:"durationNs"`
	Fault    string        `json:"fault,omitempty"` // ID of the rule that applied
}
