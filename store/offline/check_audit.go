package offline

import (
	"fmt"

	"github.com/wheelmq/wheelmq/internal/base/collect"
)

// queueAudit collects what the log scan found for one queue.
type queueAudit struct {
	q         *queue
	seen      bits      // units whose record was found
	lacking   []*run    // records without a unit
	misplaced []Finding // records whose unit points elsewhere
	reached   int64     // queue offset of the last record, or -1
}

// bits is a set of units relative to a queue's min.
type bits []uint64

func (b bits) set(i int64)      { b[i/64] |= 1 << (i % 64) }
func (b bits) has(i int64) bool { return b[i/64]&(1<<(i%64)) != 0 }

// run groups consecutive records or units with the same finding.
type run struct {
	finding     Finding // of the first
	first, last int64   // offsets in the queue
}

// extends reports whether an offset continues the run.
func (r *run) extends(offset int64, damage bool) bool {
	return offset == r.last+1 && damage == r.finding.Damage
}

// queueAudits maps topic and queue ID to an audit.
type queueAudits map[string]map[int32]*queueAudit

func (as queueAudits) add(q *queue) *queueAudit {
	a := &queueAudit{q: q, seen: make(bits, (q.max-q.min+63)/64), reached: -1}
	collect.Inner(as, q.topic)[q.id] = a
	return a
}

// auditOf returns a queue's audit, treating a missing queue as empty. It returns nil for a deleted topic.
func (c *checker) auditOf(topic []byte, id int32) *queueAudit {
	if a := c.accounts[string(topic)][id]; a != nil {
		return a
	}
	if _, ok := c.topics.TopicConfigTable[string(topic)]; !ok {
		return nil
	}
	if c.absent != nil {
		c.absent[string(topic)] = true
		return nil
	}
	return c.accounts.add(&queue{d: c.d, topic: string(topic), id: id})
}

// begin starts the queue's next record. If offsets restart, the topic was recreated and its earlier records need no
// units.
func (a *queueAudit) begin(offset int64) {
	if offset <= a.reached {
		a.lacking, a.misplaced = nil, nil
	}
	a.reached = offset
}

// addMissing records a missing unit.
func (a *queueAudit) addMissing(f Finding, offset int64) {
	if n := len(a.lacking); n > 0 && a.lacking[n-1].extends(offset, f.Damage) {
		a.lacking[n-1].last++
		return
	}
	a.lacking = append(a.lacking, &run{f, offset, offset})
}

// report adds the audit's findings to r and returns the number of missing units. Units that were in memory at a kill
// are no finding, because the steps of the next start count them.
func (a *queueAudit) report(r *Result) (lacking int64) {
	for _, l := range a.lacking {
		lacking += l.last - l.first + 1
		if !l.finding.Damage {
			continue
		}
		l.finding.What = fmt.Sprintf("the record has no unit: %s queue %d offset %d", a.q.topic, a.q.id, l.first)
		if l.last > l.first {
			l.finding.What = fmt.Sprintf("the records have no units: %s queue %d offsets %d to %d", a.q.topic, a.q.id, l.first, l.last)
		}
		r.add("unit", l.finding)
	}
	for _, f := range a.misplaced {
		r.add("unit", f)
	}
	return lacking
}
