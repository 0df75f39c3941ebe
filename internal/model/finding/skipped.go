package finding

// Skipped is a range of queue offsets in which one member's filter skipped messages that other members of its group wanted.
type Skipped struct {
	Filter string `json:"filter"`
	First  int64  `json:"first"`
	Last   int64  `json:"last"`
	Replay string `json:"replay"` // a command line
}
