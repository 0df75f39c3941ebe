// Package decide lets services choose, record by record, what a read hands to a consumer group.
package decide

import "github.com/wheelmq/wheelmq/message"

// Decision is what a read does with a record.
type Decision uint8

// The decisions.
const (
	Take     Decision = iota // the consumer gets the record
	LeaveOut                 // the read skips the record
	Stop                     // the read ends before the record, where the next read begins
	Refuse                   // as Stop, and the client learns that a permission is missing
)

// Record is a record that has passed the filter of a read. It is valid only during Decide.
type Record struct {
	message.View
	Group  string
	Stored string // the topic or light queue that is read
	Queue  int32  // the queue ID within Stored
	Offset int64  // in that queue, which for a light queue is not View.QueueOffset
}

// Decider judges records. Decide may run on an event loop, and must not wait. Decide may see a record twice, because a
// read can fail afterwards and a client can repeat an offset.
type Decider interface {
	Decide(*Record) Decision
}

// Chain holds the deciders of one read; each may be nil. Storing a pointer in a field allocates nothing.
type Chain struct {
	Denial Decider // whether the client may see the record
	Lane   Decider // whether the record is the group's
	Expiry Decider // sees only the records that Lane takes
}

// Empty reports whether the read takes every record.
func (c *Chain) Empty() bool { return c.Denial == nil && c.Lane == nil && c.Expiry == nil }

// Decide returns the first decision that is not Take.
func (c *Chain) Decide(r *Record) Decision {
	for _, decider := range [...]Decider{c.Denial, c.Lane, c.Expiry} {
		if decider == nil {
			continue
		}
		if decision := decider.Decide(r); decision != Take {
			return decision
		}
	}
	return Take
}
