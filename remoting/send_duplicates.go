package remoting

import "cmp"

// Fields of the answer to a send of which the broker has dropped messages as duplicates. RocketMQ lacks them.
const (
	// FieldDuplicates is the number of dropped messages.
	FieldDuplicates = "duplicates"
	// FieldQueueOffsets lists, for a batch, the queue offset of each message, or of the one that it repeats.
	FieldQueueOffsets = "queueOffsets"
	// FieldFirstIDs lists, for a batch, the UNIQ_KEY of the message that each one repeats. It is empty for a new one.
	FieldFirstIDs = "firstIds"
)

// TopicDedup is the member "dedup" of a topic's statistics. The member is present if the topic's attributes differ from the
// defaults, or once the topic has taken a key.
type TopicDedup struct {
	WindowMs int64 `json:"windowMs"`
	Retries  bool  `json:"retries"` // it drops a client's own retries
	Dropped  int64 `json:"dropped"` // since the broker's start
}

// Plus joins the figures of two broker groups, of which either may be nil. It keeps the weaker settings.
func (d *TopicDedup) Plus(other *TopicDedup) *TopicDedup {
	if d == nil || other == nil {
		return cmp.Or(d, other)
	}
	return &TopicDedup{WindowMs: min(d.WindowMs, other.WindowMs), Retries: d.Retries && other.Retries, Dropped: d.Dropped + other.Dropped}
}
