package bulk

import "errors"

// Errors of a Service.
var (
	// ErrInvalid means that a request contradicts itself or exceeds a limit.
	ErrInvalid = errors.New("bad request")
	// ErrNotFound means that a job, group or message does not exist.
	ErrNotFound = errors.New("does not exist")
	// ErrState means that the state of a job or of the server forbids the request.
	ErrState = errors.New("not possible now")
)

// Action is what a job does to each message.
type Action string

// The actions. Only Service.Undo starts an Undo.
const (
	Cancel     Action = "cancel"     // remove pending messages
	Fire       Action = "fire"       // make pending messages due now
	Reschedule Action = "reschedule" // give pending messages another due time
	Resend     Action = "resend"     // send a group's dead letters back
	Redrive    Action = "redrive"    // send parked messages to their targets
	Undo       Action = "undo"       // reverse a Cancel or Reschedule
)

// Selection selects the messages that satisfy all fields that are set.
type Selection struct {
	// Topic is the target of a pending or parked message, or the original topic of a dead letter.
	Topic string `json:"topic,omitempty"`
	Key   string `json:"key,omitempty"` // one of the keys, or the client's message ID
	// FromMs and ToMs select [FromMs, ToMs): the due time of a pending message, otherwise the store time.
	FromMs     int64             `json:"fromMs,omitempty"`
	ToMs       int64             `json:"toMs,omitempty"`
	Properties map[string]string `json:"properties,omitempty"` // exact values; a tag is the property TAGS
	IDs        []string          `json:"ids,omitempty"`        // as listed
}

// Change describes a job.
type Change struct {
	Action Action `json:"action"`
	Selection
	// All must be set if the Selection is empty, so that a forgotten filter changes nothing.
	All bool `json:"all,omitempty"`
	// Before excludes the messages stored at or after this commit log offset. 0 means the start of the job.
	Before int64 `json:"before,omitempty"`
	// BeforeByBroker is that of a Preview of several broker groups. It replaces Before. One broker ignores it.
	BeforeByBroker map[string]int64 `json:"beforeByBroker,omitempty"`

	AtMs    int64 `json:"atMs,omitempty"`    // Reschedule: the new due time, or
	ShiftMs int64 `json:"shiftMs,omitempty"` // what to add to each due time
	// SpreadMs moves each message later by a fixed share of this span, as WMQ_SPREAD does. It also works alone.
	SpreadMs int64 `json:"spreadMs,omitempty"`

	Group string `json:"group,omitempty"` // Resend: the owner of the dead letters
	// ToTopic sends dead letters to their original topic, and so to every group, instead of to Group alone.
	ToTopic bool `json:"toTopic,omitempty"`

	Rate int64 `json:"rate,omitempty"` // messages per second; 0 means no limit
}

// Preview counts the messages that a Change selects.
type Preview struct {
	Messages int64            `json:"messages"`
	Topics   map[string]int64 `json:"topics"`
	FirstMs  int64            `json:"firstMs,omitempty"` // the earliest time, as in Selection.FromMs
	LastMs   int64            `json:"lastMs,omitempty"`
	Unread   int64            `json:"unread,omitempty"` // damaged records, which may or may not match
	// InTransit counts further matches whose transfer another broker group has not confirmed yet. No job reaches these
	// messages.
	InTransit int64 `json:"inTransit,omitempty"`
	// Before, copied to the Change, keeps later arrivals out of the job.
	Before int64 `json:"before"`
	// BeforeByBroker does that for several broker groups. It is 0 for a group where nothing matches.
	BeforeByBroker map[string]int64 `json:"beforeByBroker,omitempty"`
	// Comparison is set for a Change with SpreadMs that selects a message.
	Comparison *Comparison `json:"comparison,omitempty"`
}

// State is the state of a job.
type State string

// The states. A stopped or failed job can be resumed.
const (
	Running State = "running"
	Stopped State = "stopped"
	Failed  State = "failed"
	Done    State = "done"
)

// Job is a Change and its progress.
type Job struct {
	ID     int64  `json:"id"`
	Change Change `json:"change"`
	User   string `json:"user,omitempty"` // who started it
	State  State  `json:"state"`

	Total   int64 `json:"total"` // selected at the start
	Changed int64 `json:"changed"`
	// Skipped is the rest of Total once the job is done: delivered or changed meanwhile, or refused.
	Skipped int64 `json:"skipped"`
	// Moved counts the messages that the job has missed because they moved to another broker group.
	Moved int64 `json:"moved,omitempty"`
	// Error says why the job failed, or else why it last had to leave a message unchanged.
	Error string `json:"error,omitempty"`

	StartedMs int64 `json:"startedMs"`
	EndedMs   int64 `json:"endedMs,omitempty"`

	CanUndo  bool  `json:"canUndo"`
	Undoes   int64 `json:"undoes,omitempty"`   // the job that this one reverses
	UndoneBy int64 `json:"undoneBy,omitempty"` // the job that reverses this one

	// Brokers names the groups whose parts these figures sum, in a cluster of several.
	Brokers []string `json:"brokers,omitempty"`
}

// DeadLetterGroup counts the stored dead letters of a group.
type DeadLetterGroup struct {
	Group    string `json:"group"`
	Messages int64  `json:"messages"` // not sent back
	Resent   int64  `json:"resent"`
	LastMs   int64  `json:"lastMs,omitempty"` // store time of the newest
}
