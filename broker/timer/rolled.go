package timer

import (
	"strconv"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/message"
)

const (
	// rollLagMs is the longest time that RocketMQ is assumed to take from reading a record to the next step.
	rollLagMs = 600_000
	// takeoverSlackMs is how long after its saved read time RocketMQ may have rolled a message of an earlier slot.
	takeoverSlackMs = 5000
)

// rolls recognises the records with which RocketMQ carries a far message forward every two days. The timelines keep
// the first record that they get of a message, so the later ones must not be enqueued.
type rolls struct {
	*records
	// inheritedTo is the end of the timer queue at a takeover. A record before it may be the only one inherited.
	inheritedTo int64

	head     map[uint64]int64 // first queue offset by due.Fingerprint, of the oldest records in the queue
	headFrom int64            // head covers the queue offsets [headFrom, headTo)
	headTo   int64
}

func numberOf(v *message.View, name string) int64 {
	n, _ := strconv.ParseInt(string(message.PropertyValue(v.Properties, name)), 10, 64)
	return n
}

// repeats reports whether v rolls a record that the timer queue has. In doubt it is false, which loses nothing.
// takenOverMs is RocketMQ's read time at a takeover, or 0.
func (r *rolls) repeats(v *message.View, takenOverMs int64) bool {
	if message.PropertyValue(v.Properties, message.PropertyTimerRollTimes) == nil || v.QueueOffset < r.inheritedTo ||
		numberOf(v, message.PropertyTimerDequeueMs) < max(v.StoreTimestamp-rollLagMs, takenOverMs+takeoverSlackMs) {
		return false
	}
	q := r.queue()
	oldestMs, ok := r.store.StoreTimestamp(q, q.Min())
	enqueuedMs := numberOf(v, message.PropertyTimerEnqueueMs) // of the previous record
	if q.Min() == 0 || (ok && enqueuedMs > oldestMs+rollLagMs) {
		return true
	}
	r.readHead(enqueuedMs + 2*rocketMQPrecisionMs)
	first, found := r.head[due.Fingerprint(v)]
	return found && first < v.QueueOffset
}

// readHead extends head to the records stored by untilMs.
func (r *rolls) readHead(untilMs int64) {
	q := r.queue()
	if r.head == nil || r.headFrom != q.Min() {
		r.head = make(map[uint64]int64)
		r.headFrom = q.Min()
		r.headTo = q.Min()
	}
	for ; ; r.headTo++ {
		u, _ := q.Unit(r.headTo)
		if storedMs, ok := r.store.StoreTimestamp(q, r.headTo); !ok || storedMs > untilMs {
			return
		}
		if err := r.withRecord(u.CommitLogOffset, u.Size, nil, func(v *message.View) error {
			key := due.Fingerprint(v)
			if _, known := r.head[key]; !known {
				r.head[key] = r.headTo
			}
			return nil
		}); err != nil {
			r.countScanError(u.CommitLogOffset, err)
		}
	}
}
