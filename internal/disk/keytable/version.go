package keytable

import (
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
)

// layer is an immutable set of changes: first a frozen memtable, and after the write a run.
type layer struct {
	memtable atomic.Pointer[memtable] // cleared after run is set
	run      atomic.Pointer[run]
	writing  sync.Mutex
	versions int // how many versions hold the layer; guarded by Table.mu
}

func layerOf(r *run) *layer {
	l := &layer{}
	l.run.Store(r)
	return l
}

func (l *layer) from(key []byte) (cursor, error) {
	if m := l.memtable.Load(); m != nil {
		return m.from(key), nil
	}
	return l.run.Load().from(key)
}

// version is the content of the table at one time, apart from the memtable that takes changes. Its files stay while
// somebody holds it.
type version struct {
	layers  []*layer // the newest first
	holders atomic.Int64
}

func (v *version) hold() *version {
	v.holders.Add(1)
	return v
}

// get appends a key's value to buf.
func (v *version) get(key []byte, slot uint32, buf []byte, mayWait bool) (value []byte, found bool, err error) {
	hash := xxhash.Sum64(key)
	if !mayWait && v.lacks(key, hash, slot) {
		return buf, false, nil
	}
	defer v.blame(&err)
	defer pagefault.Arm().Catch(&err)
	for _, l := range v.layers {
		var e entry
		if m := l.memtable.Load(); m != nil {
			e, found = m.get(key, slot)
		} else if e, found, err = l.run.Load().get(key, hash, mayWait); err != nil {
			return buf, false, err
		}
		if found {
			return append(buf, e.value...), !e.deleted, nil
		}
	}
	return buf, false, nil
}

// blame, when deferred, turns a fault in one of the runs into damage of that run.
func (v *version) blame(err *error) {
	fault, ok := errors.AsType[*pagefault.Error](*err)
	if !ok || errors.Is(*err, ErrDamaged) {
		return
	}
	for _, l := range v.layers {
		if r := l.run.Load(); r != nil && r.name == fault.File {
			*err = r.noteDamage(fault)
		}
	}
}

// lacks reports whether memory alone shows that no layer has a key. It finds all filter lines before reading any, so that
// the CPU's cache misses overlap.
func (v *version) lacks(key []byte, hash uint64, slot uint32) bool {
	var room [32]*[lineBytes]byte
	var copies [len(room)]*filterCopy
	lines := room[:0]
	for _, l := range v.layers {
		if m := l.memtable.Load(); m != nil {
			if _, found := m.get(key, slot); found {
				return false
			}
			continue
		}
		r := l.run.Load()
		c, n := r.filters.Load(), r.sectionOf(key)
		if c == nil || len(lines) == len(room) {
			return false
		}
		if n >= 0 {
			s := &r.sections[n]
			copies[len(lines)] = c
			lines = append(lines, (*[lineBytes]byte)(c.Items[s.copied+lineOf(hash, s.lines):]))
		}
	}
	var touched byte
	for _, line := range lines {
		touched |= line[0]
	}
	runtime.KeepAlive(touched)
	passes := slices.ContainsFunc(lines, func(line *[lineBytes]byte) bool { return mayHold(line, hash) })
	runtime.KeepAlive(&copies)
	return !passes
}

// install makes layers the current version. Caller holds mu.
func (t *Table) install(layers []*layer) {
	for _, l := range layers {
		l.versions++
	}
	old := t.current
	t.current = (&version{layers: layers}).hold()
	if old != nil {
		t.releaseLocked(old)
	}
}

// hold returns the current version, which the caller must release.
func (t *Table) hold() *version {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.current.hold()
}

// release ends a hold. It leaves the files to the table's goroutine, because an event loop may be the last holder.
func (t *Table) release(v *version) {
	if v.holders.Add(-1) > 0 {
		return
	}
	t.mu.Lock()
	t.discard(v)
	closed := t.closed
	t.mu.Unlock()
	if closed {
		_ = t.collect() // after Close, collect only unmaps, and nobody is left to take an error
	}
}

func (t *Table) releaseLocked(v *version) {
	if v.holders.Add(-1) == 0 {
		t.discard(v)
	}
}

// discard forgets a version that nobody holds. Caller holds mu.
func (t *Table) discard(v *version) {
	for _, l := range v.layers {
		l.versions--
		if r := l.run.Load(); l.versions == 0 && r != nil {
			t.garbage = append(t.garbage, r)
			t.wake()
		}
	}
}

// collect unmaps the runs that no version holds, and removes the runs' files. A closed table removes nothing, because the
// owner's checkpoint still names these files.
func (t *Table) collect() (err error) {
	t.collecting.Lock()
	defer t.collecting.Unlock()
	t.mu.Lock()
	garbage, closed := t.garbage, t.closed
	t.garbage = nil
	t.mu.Unlock()
	for _, r := range garbage {
		err = errors.Join(err, r.region.Close())
		if !closed {
			err = errors.Join(err, t.opts.FS.Remove(r.name))
		}
	}
	return err
}
