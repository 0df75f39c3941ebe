package message

// A Duplicate describes a send that was dropped. As JSON it is the body of a note in TopicDedup, whose keys are both IDs.
type Duplicate struct {
	Topic string `json:"topic"`
	Key   string `json:"key,omitempty"` // WMQ_DEDUP_KEY; empty for a client's own retry
	// ID and FirstID are the UNIQ_KEY of the duplicate and of the stored message.
	ID      string `json:"id,omitempty"`
	FirstID string `json:"firstId,omitempty"`
	// FirstOffsetID is empty if the two came in one batch.
	FirstOffsetID string `json:"firstOffsetId,omitempty"`
	Producer      string `json:"producer"`
	AtMs          int64  `json:"atMs"` // wall time
}
