// Package decide lets services choose, record by record, what a read hands to a consumer group.
package decide

import "github.com/wheelmq/wheelmq/message"

// Decision is what a read does with a record.
type Decision uint8

// The decisions.
const (
	Take     Decision = iota // the consumer gets the record
	LeaveOut                 // the read goes on behind the record
	Stop                     // the read ends before the record, so the next one meets it again
	Refuse                   // as Stop, and the client learns that a permission is missing
)

// Record is a record that has passed the filter of a read. It is valid only during Decide.
type Record struct {
	message.View
	Group  string
	Stored string // the topic or light queue that is read
	Queue  int32  // its queue
	Offset int64  // in that queue, which for a light queue is not View.QueueOffset
}

// Decider judges records. It may run on an event loop, so it must not wait. A read can fail after Decide, and a client
// can ask for an offset twice, so it may see a record again.
type Decider interface {
	Decide(*Record) Decision
}

// Chain holds the deciders of one read; each may be nil. Pointers go into it without an allocation.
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
