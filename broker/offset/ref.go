package offset

import (
	"sync/atomic"

	"github.com/wheelmq/wheelmq/broker/filter"
)

// A Ref refers to a group's progress in one queue. It looks the names up on first use, and again only after a deletion, so
// pulls and pops do not pass the table's lock at every step. It is safe for concurrent use after Bind.
type Ref struct {
	t            *Table
	group, topic []byte
	queueID      int32
	found        atomic.Pointer[progress]
}

// Bind points a zero Ref at a queue. The names must not change while it is in use.
func (f *Ref) Bind(t *Table, group, topic []byte, queueID int32) {
	f.t, f.queueID = t, queueID
	f.group, f.topic = group, topic
}

// lock returns the progress with its row locked. Without create, it returns nil if there is none.
func (f *Ref) lock(create bool) *progress {
	p := f.found.Load()
	if p != nil {
		p.row.mu.Lock()
		if !p.row.removed {
			return p
		}
		p.row.mu.Unlock()
	}
	p = f.t.lock(f.group, f.topic, f.queueID, create)
	f.found.Store(p)
	return p
}

// Commit is Table.Commit.
func (f *Ref) Commit(offset int64) CommitResult {
	if result, done := f.t.commitWithoutRow(f.group, f.topic, f.queueID, offset); done {
		return result
	}
	return f.commit(offset, f.t.standby.Load())
}

// CommitPopped sets the cursor of a pop. In a light queue too it gets a row, which is saved and copied together with the
// messages in flight.
func (f *Ref) CommitPopped(offset int64) {
	if !owns(f.t, f.group) {
		f.commit(offset, false)
	}
}

func (f *Ref) commit(offset int64, local bool) CommitResult {
	if f.t.predatesRestore(f.group, f.topic, f.queueID, offset) {
		return Ignored
	}
	return f.t.commitAndUnlock(f.lock(true), offset, local)
}

// Query is Table.Query.
func (f *Ref) Query() int64 { return f.query(nil) }

// Popping is Query, and also records the filter of a pop unless that is nil.
func (f *Ref) Popping(by *filter.Filter) int64 { return f.query(by) }

func (f *Ref) query(by *filter.Filter) int64 {
	p := f.lock(false)
	if p == nil {
		return f.t.Query(f.group, f.topic, f.queueID) // a light queue has its offset elsewhere
	}
	if by != nil {
		p.filter = by
	}
	committed := p.committed
	p.row.mu.Unlock()
	return committed
}

// Pulling records, in memory only, the connection of a pull, and its filter unless that is nil.
func (f *Ref) Pulling(connID uint64, by *filter.Filter) {
	if f.t.light(f.group, f.topic) {
		return
	}
	p := f.lock(true)
	p.pulls++
	if p.puller != connID {
		p.puller = connID
		p.takeovers++
	}
	if by != nil {
		p.filter = by
	}
	p.row.mu.Unlock()
}

// Pulled records, in memory only, where the group's next pull begins. It reports whether the group has committed.
func (f *Ref) Pulled(next int64) (committed bool) {
	if f.t.light(f.group, f.topic) {
		return true // a read of a light queue creates nothing
	}
	p := f.lock(true)
	p.pulled = next
	committed = p.committed != None
	p.row.mu.Unlock()
	return committed
}

func (t *Table) ref(group, topic []byte, queueID int32) *Ref {
	return &Ref{t: t, group: group, topic: topic, queueID: queueID}
}
