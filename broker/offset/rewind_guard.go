package offset

import (
	"math"
	"math/bits"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"
)

// maxGiven bounds the remembered readers, which grow with every connection and light queue.
const maxGiven = 1 << 20

// replicaConn stands for the clients of a replica, whose connections the master does not know.
const replicaConn = math.MaxUint64

// everyConn records what a reset or a proxy's pull has given to a group, and so to each of its connections.
const everyConn = replicaConn - 1

// A Reader is a connection that uses a queue for a group. Without a group it stands for all groups of the connection,
// and without a connection for all connections of the group.
type Reader struct {
	ConnID       uint64
	Group, Topic string
	QueueID      int32
}

func (r Reader) anyConn() Reader   { return Reader{0, r.Group, r.Topic, r.QueueID} }
func (r Reader) everyConn() Reader { return Reader{everyConn, r.Group, r.Topic, r.QueueID} }
func (r Reader) anyGroup() Reader  { return Reader{r.ConnID, "", r.Topic, r.QueueID} }
func (r Reader) anyone() Reader    { return Reader{0, "", r.Topic, r.QueueID} }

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
	return g.get(r) > 0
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
	if r.ConnID == 0 {
		g.given[r.everyConn()] = max(g.given[r.everyConn()], offset)
	}
}

// stale reports whether a push consumer may have an offset from before the rewind. safe is the offset below which the
// group needs nothing, or None if the table has no offset of the group.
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

// lost reports whether an offset that a consumer keeps itself names a lost message. end follows the surviving messages.
func (t *Table) lost(g *guard, r Reader, offset int64) (end int64, lost bool) {
	committed := t.Query([]byte(r.Group), []byte(r.Topic), r.QueueID) // at most the surviving end, unless it was set since
	if t.standby.Load() || offset <= max(committed, 0) {
		return 0, false
	}
	// One process may look up the offsets from which others read.
	if g.reported(r.anyGroup(), offset) || g.reported(r.anyone(), offset) {
		return 0, false
	}
	if g.returned[r.anyConn()] && offset <= t.offsetAt(r, math.MaxInt64) {
		return 0, false
	}
	end = t.offsetAt(r, g.logEnd)
	return end, offset > end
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

// LowerCommit returns the offset to commit in place of a client's, or None. A push consumer's offset from before the rewind
// does not even vouch for the surviving messages: the client may have failed them, and their retries may be lost. A group
// counts as a push group until a heartbeat shows otherwise, because a rejected commit only waits for the consumer's next pull.
func (t *Table) LowerCommit(connID uint64, group, topic []byte, queueID int32, offset int64) int64 {
	g, r := t.guard.Load(), Reader{connID, string(group), string(topic), queueID}
	if g == nil || (offset <= g.get(r.anyConn()) && !t.repeatsRejectedCommit(g, r, offset)) {
		return offset
	}
	safe, stale := t.stale(g, r, offset)
	if stale && t.opts.IsPull != nil && t.opts.IsPull(r.Group) {
		var end int64
		end, stale = t.lost(g, r, offset)
		safe = max(safe, end)
	}
	if !stale {
		return offset
	}
	t.note(lookup{r, rejectedCommit}, offset)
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

// repeatsRejectedCommit reports whether a push consumer still commits its old position. That another member has since pulled
// as far does not make it current, because that member may release the queue without consuming the messages.
func (t *Table) repeatsRejectedCommit(g *guard, r Reader, offset int64) bool {
	return g.has(lookup{r, rejectedCommit}, offset) && offset > max(g.get(r), g.get(r.everyConn())) && t.isPush(r)
}

// orFirst replaces None with the queue's first offset: the group began after the end of the surviving log, and nothing tells where.
func (t *Table) orFirst(r Reader, safe int64) int64 {
	if safe == None {
		return t.offsetAt(r, 0)
	}
	return safe
}

func (t *Table) isPush(r Reader) bool { return t.opts.IsPush != nil && t.opts.IsPush(r.Group) }

// MoveOutOfLoss is MoveBack for a pull or broadcasting consumer, whose progress is not the committed offset. It moves only a
// position beyond the surviving messages, and only to their end.
func (t *Table) MoveOutOfLoss(r Reader, offset int64, broadcast bool) (to int64, moved bool) {
	g := t.guard.Load()
	if g == nil || g.isCurrent(r, offset) {
		return 0, false
	}
	if g.has(lookup{r, lostPosition}, offset) {
		return 0, false // the consumer insists on its position, and would otherwise get nothing for an hour
	}
	// A redeployed consumer resumes where its group has read since the rewind. But once a member of a broadcasting group
	// has shown that messages were lost, its progress says nothing about the positions of the others.
	if offset <= g.get(r.anyConn()) && (!broadcast || g.count(lookup{r.anyConn(), lostPosition}) == 0) {
		return 0, false
	}
	if to, moved = t.lost(g, r, offset); moved {
		t.noteForPull(r, lostPosition, offset)
	}
	return to, moved
}

// MoveBack reports whether the pull of a clustering push consumer must be redirected to its group's committed offset, because
// its own offset is from before the rewind.
func (t *Table) MoveBack(r Reader, offset int64) (to int64, moved bool) {
	g := t.guard.Load()
	if g == nil || g.isCurrent(r, offset) {
		return 0, false
	}
	to, stale := t.stale(g, r, offset)
	if !stale {
		return 0, false
	}
	if group, topic := []byte(r.Group), []byte(r.Topic); t.Query(group, topic, r.QueueID) == None {
		// A consumer that has finished nothing sends no commit with its pulls, and needs every message. After the
		// redirect it asks for the committed offset, and without one it might start at the end.
		to = min(offset, t.orFirst(r, to))
		if t.Commit(group, topic, r.QueueID, to) == Full {
			// No offset can be stored for this light queue, so a redirect is only worth its risk if the consumer would skip anyway.
			return to, offset > t.offsetAt(r, g.logEnd)
		}
	}
	edit(t, r.Group, r.Topic, r.QueueID, func(p *progress) {
		if p.reset == notReset {
			p.reset = resetSent // the client's commit then brings a rebalance, which it would else await for 20 s
			t.resets.Add(1)
		}
	})
	return to, true
}
