// Package rowmap provides a map for large tables that are read for every message and seldom changed. A lookup hashes the
// name once, and neither locks nor allocates.
package rowmap

import (
	"hash/maphash"
	"math/bits"
	"sync/atomic"
)

var seed = maphash.MakeSeed()

// Map holds rows by name. The zero value is empty. Readers need no lock, but changes must not overlap.
type Map[R any] struct {
	table atomic.Pointer[table[R]]
	size  atomic.Int64
}

// A table is a hash table with linear probing. At most half of its slots are used, and their number is a power of two.
type table[R any] struct {
	slots []atomic.Pointer[entry[R]]
	used  int
}

// An entry never changes. That of a removed name has no row, and keeps its slot until the table is rebuilt. A name therefore
// never moves while a reader looks for it.
type entry[R any] struct {
	hash uint64
	name string
	row  *R
}

// find returns the slot of a name and its entry, or a free slot and nil.
func find[R any, S string | []byte](t *table[R], hash uint64, name S) (*atomic.Pointer[entry[R]], *entry[R]) {
	for i := hash; ; i++ {
		slot := &t.slots[i&uint64(len(t.slots)-1)]
		if e := slot.Load(); e == nil || (e.hash == hash && e.name == string(name)) {
			return slot, e
		}
	}
}

// Get returns a row, or nil.
func (m *Map[R]) Get(name string) *R {
	if t := m.table.Load(); t != nil {
		if _, e := find(t, maphash.String(seed, name), name); e != nil {
			return e.row
		}
	}
	return nil
}

// Lookup is Get for a name in bytes.
func (m *Map[R]) Lookup(name []byte) *R {
	if t := m.table.Load(); t != nil {
		if _, e := find(t, maphash.Bytes(seed, name), name); e != nil {
			return e.row
		}
	}
	return nil
}

// Len returns the number of rows.
func (m *Map[R]) Len() int { return int(m.size.Load()) }

func (m *Map[R]) each(visit func(*entry[R])) {
	t := m.table.Load()
	if t == nil {
		return
	}
	for i := range t.slots {
		if e := t.slots[i].Load(); e != nil && e.row != nil {
			visit(e)
		}
	}
}

// All returns a copy of the map.
func (m *Map[R]) All() map[string]*R {
	all := make(map[string]*R, m.Len())
	m.each(func(e *entry[R]) { all[e.name] = e.row })
	return all
}

// Names returns the names that match, in no order.
func (m *Map[R]) Names(match func(name string) bool) (names []string) {
	m.each(func(e *entry[R]) {
		if match(e.name) {
			names = append(names, e.name)
		}
	})
	return names
}

// Set stores a row, or removes it if row is nil.
func (m *Map[R]) Set(name string, row *R) {
	was := m.Get(name)
	if row == nil && was == nil {
		return
	}
	t, hash := m.table.Load(), maphash.String(seed, name)
	if t == nil || 2*t.used >= len(t.slots) || 16*m.Len() < t.used {
		t = m.rebuild()
	}
	t.put(&entry[R]{hash, name, row})
	if was == nil {
		m.size.Add(1)
	} else if row == nil {
		m.size.Add(-1)
	}
}

// SetAll is Set for many rows.
func (m *Map[R]) SetAll(rows map[string]*R) {
	for name, row := range rows {
		m.Set(name, row)
	}
}

func (t *table[R]) put(e *entry[R]) {
	slot, old := find(t, e.hash, e.name)
	if old == nil {
		t.used++
	}
	slot.Store(e)
}

// rebuild replaces the table with one that lacks the removed names and is at most a third full.
func (m *Map[R]) rebuild() *table[R] {
	t := &table[R]{slots: make([]atomic.Pointer[entry[R]], 1<<bits.Len(uint(3*(m.Len()+1))))}
	m.each(t.put)
	m.table.Store(t)
	return t
}
