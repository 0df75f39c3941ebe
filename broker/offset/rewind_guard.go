package offset

import (
	"math"
	"math/bits"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/model/topicname"
)

// maxGiven bounds the remembered readers, which grow with every connection and light queue.
const maxGiven = 1 << 20

// replicaConn stands for the clients of a replica, whose connections the master does not know.
const replicaConn = math.MaxUint64

// A Reader is a connection that uses a queue for a group. Without a group it stands for all groups of the connection,
// and without a connection for all connections of the group.
type Reader struct {
	ConnID       uint64
	Group, Topic string
	QueueID      int32
}

func (r Reader) anyConn() Reader  { return Reader{0, r.Group, r.Topic, r.QueueID} }
func (r Reader) anyGroup() Reader { return Reader{r.ConnID, "", r.Topic, r.QueueID} }

// A guard tells the offsets that clients have learned since a rewind from those that they have kept across it.
type guard struct {
	logEnd, untilMs int64
	lowered         atomic.Uint64   // commits
	returned        map[Reader]bool // the queues that a group has read since the rewind, before a restart or a failover; immutable

	mu     sync.Mutex         // guards the fields below
	given  map[Reader]int64   // the highest offset that each reader has got
	told   map[lookup][]int64 // the recent results of each lookup, oldest first
	served []Reader           // what this process adds to returned
}

func (g *guard) get(r Reader) int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.given[r]
}

// isCurrent reports whether a pull comes from a reader that has left its position from before the rewind.
func (g *guard) isCurrent(r Reader, offset int64) bool {
	if r.ConnID == 0 { // a proxy pulls for many consumers, and one's return says nothing about the others
		return offset <= g.get(r)
	}
	return g.get(r) > 0 || g.seeksAfterRedirect(r, offset)
}

// Give notes that a reader has got an offset since the rewind, so that it and lower ones are current.
func (t *Table) Give(r Reader, offset int64) {
	g := t.guard.Load()
	if g == nil || offset <= 0 || t.standby.Load() { // a replica serves any offset, so its responses prove nothing
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.given) >= maxGiven {
		clear(g.given) // a forgotten reader is moved back: it may get messages again, but skips none
		g.served = nil
	}
	if g.given[r.anyConn()] == 0 && r.savable() {
		g.served = append(g.served, r.anyConn())
		t.changed()
	}
	for _, to := range [...]Reader{r, r.anyConn()} {
		g.given[to] = max(g.given[to], offset)
	}
}

// stale reports whether a client may have an offset from before the rewind. safe is the offset below which the group
// needs nothing, or None if the table has no offset of the group.
func (t *Table) stale(g *guard, r Reader, offset int64) (safe int64, stale bool) {
	group, topic := []byte(r.Group), []byte(r.Topic)
	committed := t.Query(group, topic, r.QueueID)
	safe = max(committed, t.QueryStart(group, topic, r.QueueID))
	switch {
	case t.standby.Load(), offset <= max(committed, 0), offset == safe, t.seeks(g, r, offset, committed):
		return safe, false
	case t.opts.OffsetAt != nil && offset <= t.offsetAt(r, 0): // retention has passed the group, so this skips nothing
		return safe, false
	case g.returned[r.anyConn()]:
		return safe, offset > t.offsetAt(r, math.MaxInt64)
	}
	return safe, true
}

// offsetAt returns the offset of a queue's first message at or after a commit log offset.
func (t *Table) offsetAt(r Reader, logOffset int64) int64 {
	switch {
	case t.opts.OffsetAt != nil:
		return t.opts.OffsetAt(r.Topic, r.QueueID, logOffset)
	case t.opts.Restored != nil:
		return t.opts.Restored.End([]byte(r.Topic), r.QueueID)
	}
	return 0
}

// LowerCommit returns the offset to commit in place of a client's, or None. One from before the rewind does not even vouch
// for the surviving messages: the client may have failed them, and their retries may be lost.
func (t *Table) LowerCommit(connID uint64, group, topic []byte, queueID int32, offset int64) int64 {
	g, r := t.guard.Load(), Reader{connID, string(group), string(topic), queueID}
	if g == nil || offset <= g.get(r.anyConn()) {
		return offset
	}
	safe, stale := t.stale(g, r, offset)
	if !stale {
		return offset
	}
	if t.progress(group, topic, queueID).reset != notReset {
		// The reset would take a lowered commit for the client's adoption of its offset. It cannot be left to ignore the
		// stale one either, because a pull may finish the reset first.
		return None
	}
	if bits.OnesCount64(g.lowered.Add(1)) == 1 { // ever more rarely, because clients repeat their commits
		t.opts.Log.WithFields(logrus.Fields{"group": string(group), "topic": string(topic), "queueId": queueID, "offset": offset}).
			Warn("rejecting a commit that may precede the rewind; to skip messages on purpose, use wheelmq offsets reset")
	}
	return min(offset, t.orFirst(r, safe))
}

// orFirst replaces None with the queue's first offset: the group began after the end of the surviving log, and nothing tells where.
func (t *Table) orFirst(r Reader, safe int64) int64 {
	if safe == None {
		return t.offsetAt(r, 0)
	}
	return safe
}

func (t *Table) isPush(r Reader) bool { return t.opts.IsPush != nil && t.opts.IsPush(r.Group) }

// MoveBack reports whether a pull must be redirected, because its offset is from before the rewind. Each connection is
// judged by itself, as the members of a broadcasting group have offsets of their own.
func (t *Table) MoveBack(r Reader, offset int64) (to int64, moved bool) {
	g := t.guard.Load()
	if g == nil || g.isCurrent(r, offset) {
		return 0, false
	}
	to, stale := t.stale(g, r, offset)
	if !stale {
		return 0, false
	}
	t.note(lookup{r, stalePosition}, offset)
	switch group, topic := []byte(r.Group), []byte(r.Topic); {
	case t.Query(group, topic, r.QueueID) != None:
	case t.isPush(r) || topicname.IsRetry(r.Topic):
		// A clustering consumer that has finished nothing sends no commit with its pulls, and needs every message. After the
		// redirect it asks for the committed offset, and without one it might start at the end.
		to = min(offset, t.orFirst(r, to))
		if t.Commit(group, topic, r.QueueID, to) == Full {
			// No offset can be stored for this light queue, so a redirect is only worth its risk if the consumer would skip anyway.
			return to, offset > t.offsetAt(r, g.logEnd)
		}
	default:
		// A consumer that does not commit has no retries, so only offsets that name other messages now are wrong. A
		// redirected client drops what it has not consumed yet, so it goes to its group's start if there is one.
		end := t.offsetAt(r, g.logEnd)
		if to == None || to > offset {
			to = end
		}
		return to, offset > end
	}
	edit(t, r.Group, r.Topic, r.QueueID, func(p *progress) {
		if p.reset == notReset {
			p.reset = resetSent // the client's commit then brings a rebalance, which it would else await for 20 s
			t.resets.Add(1)
		}
	})
	return to, true
}
