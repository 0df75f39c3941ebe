package remoting

import "time"

// FieldNow is the broker's time in ms, which may be virtual, in its answer to GetConsumeStats with showWaiting.
const FieldNow = "nowMs"

// GroupPace is the limit and the current pauses of a consumer group, which RocketMQ lacks.
type GroupPace struct {
	MaxReceiveTPS int64   `json:"maxReceiveTps,omitempty"`
	Paused        *Pause  `json:"paused,omitempty"`
	PausedMembers []Pause `json:"pausedMembers,omitempty"` // by client ID
	// LimitOnlyOn is to MaxReceiveTPS what Pause.OnlyOn is to a pause.
	LimitOnlyOn []string `json:"limitOnlyOn,omitempty"`
	// ExactReceiveTPS is a limit that is no whole number. MaxReceiveTPS then has it rounded up.
	ExactReceiveTPS float64 `json:"exactReceiveTps,omitempty"`
}

// A Pause holds a consumer group or one of its members back.
type Pause struct {
	ClientID string `json:"clientId,omitempty"`
	UntilMs  int64  `json:"untilMs,omitempty"` // 0: until it is resumed
	// OnlyOn names the broker groups that have the pause, unless all do. A tool sets it, not a broker.
	OnlyOn []string `json:"onlyOn,omitempty"`
}

// Text says that there is a pause, and when it ends.
func (p *Pause) Text() string {
	if p.UntilMs == 0 {
		return "paused"
	}
	return "paused until " + time.UnixMilli(p.UntilMs).UTC().Format(time.RFC3339)
}
