package offset

import (
	"context"
	"sync"
)

// restoredMs is how long a table distrusts its clients' offsets after a restore. Running clients return much sooner.
const restoredMs = 3_600_000

// maxGiven bounds the remembered readers, which grow with every connection and light queue.
const maxGiven = 1 << 20

// Restored describes a store that has lost the end of its log, which running clients may have read.
type Restored struct {
	// End returns the end that a queue had when the store was restored.
	End func(topic []byte, queueID int32) int64
	// Forget is called when the clients have had their time to return.
	Forget func()
}

// A Reader is a connection that uses a queue for a group. Without a group it stands for all groups of the connection,
// and without a connection for all connections of the group.
type Reader struct {
	ConnID       uint64
	Group, Topic string
	QueueID      int32
}

// given holds the highest offset that each reader has got from the restored store.
type given struct {
	mu      sync.Mutex // guards offsets
	offsets map[Reader]int64
}

func (g *given) get(r Reader) int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.offsets[r]
}

func (t *Table) awaitReturns(ctx context.Context) {
	if t.tasks.Sleep(ctx, restoredMs) == nil {
		t.given.Store(nil)
		t.opts.Restored.Forget()
	}
}

// JustRestored reports whether clients may still bring offsets from before a restore. The table may be nil.
func (t *Table) JustRestored() bool { return t != nil && t.given.Load() != nil }

// Give notes that a reader has got an offset from the restored store, so that it and lower ones are current.
func (t *Table) Give(r Reader, offset int64) {
	if g := t.given.Load(); g != nil && offset > 0 {
		g.mu.Lock()
		defer g.mu.Unlock()
		if len(g.offsets) >= maxGiven {
			clear(g.offsets) // a forgotten reader is moved back: it may get messages again, but skips none
		}
		for _, to := range [...]Reader{r, {0, r.Group, r.Topic, r.QueueID}} {
			g.offsets[to] = max(g.offsets[to], offset)
		}
	}
}

// stale reports whether a client can have an offset only from before the restore. It returns the restored end.
func (t *Table) stale(g *given, r Reader, offset int64) (end int64, stale bool) {
	group, topic := []byte(r.Group), []byte(r.Topic)
	if t.standby.Load() || offset <= t.Query(group, topic, r.QueueID) || offset == t.QueryStart(group, topic, r.QueueID) ||
		offset <= g.get(Reader{r.ConnID, "", r.Topic, r.QueueID}) {
		return 0, false
	}
	end = t.opts.Restored.End(topic, r.QueueID)
	return end, offset > end
}

// LowerCommit returns the offset to commit in place of a client's. One from before the restore vouches only for the
// restored messages.
func (t *Table) LowerCommit(connID uint64, group, topic []byte, queueID int32, offset int64) int64 {
	g, r := t.given.Load(), Reader{connID, string(group), string(topic), queueID}
	// A reset ignores the commit anyway, and would take a lowered one for the client's adoption of its offset.
	if g == nil || offset <= g.get(Reader{0, r.Group, r.Topic, queueID}) || t.progress(group, topic, queueID).reset != notReset {
		return offset
	}
	if end, stale := t.stale(g, r, offset); stale {
		return min(offset, max(end, t.Query(group, topic, queueID), t.QueryStart(group, topic, queueID)))
	}
	return offset
}

// MoveBack reports whether a pull must be redirected, because its offset is from before the restore. Each connection is
// judged by itself, as the members of a broadcasting group have offsets of their own. A redirected client drops what it
// has not consumed yet, so it goes to the group's offset if there is one.
func (t *Table) MoveBack(r Reader, offset int64) (to int64, moved bool) {
	g := t.given.Load()
	if g == nil || g.get(r) > 0 {
		return 0, false
	}
	if to, moved = t.stale(g, r, offset); !moved {
		return 0, false
	}
	edit(t, r.Group, r.Topic, r.QueueID, func(p *progress) {
		if p.committed != None && p.reset == notReset {
			p.reset = resetSent // the client's commit then brings a rebalance, which it would else await for 20 s
			t.resets.Add(1)
		} else if p.start != None && p.start < offset {
			to = p.start
		}
	})
	if committed := t.Query([]byte(r.Group), []byte(r.Topic), r.QueueID); committed != None {
		to = committed
	}
	return to, true
}
