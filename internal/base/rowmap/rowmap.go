// Package rowmap provides a map for large tables that are read for every message and seldom changed. A lookup neither
// locks nor allocates, and a change copies only one of many shards.
package rowmap

import (
	"hash/maphash"
	"maps"
	"sync/atomic"
)

// shards keeps a change at about 10 µs among 100,000 rows.
const shards = 256

var seed = maphash.MakeSeed()

// Map holds rows by name. The zero value is empty. Readers need no lock, but changes must not overlap.
type Map[R any] struct {
	shards [shards]atomic.Pointer[map[string]*R]
	size   atomic.Int64
}

func (m *Map[R]) shard(i uint64) map[string]*R {
	if rows := m.shards[i].Load(); rows != nil {
		return *rows
	}
	return nil
}

// Get returns a row, or nil.
func (m *Map[R]) Get(name string) *R { return m.shard(maphash.String(seed, name) % shards)[name] }

// Lookup is Get for a name in bytes.
func (m *Map[R]) Lookup(name []byte) *R {
	return m.shard(maphash.Bytes(seed, name) % shards)[string(name)]
}

// Len returns the number of rows.
func (m *Map[R]) Len() int { return int(m.size.Load()) }

// All returns a copy of the map.
func (m *Map[R]) All() map[string]*R {
	all := make(map[string]*R, m.Len())
	for i := range uint64(shards) {
		maps.Copy(all, m.shard(i))
	}
	return all
}

// Names returns the names that match, in no order.
func (m *Map[R]) Names(match func(name string) bool) (names []string) {
	for i := range uint64(shards) {
		for name := range m.shard(i) {
			if match(name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// Set stores a row, or removes it if row is nil.
func (m *Map[R]) Set(name string, row *R) { m.SetAll(map[string]*R{name: row}) }

// SetAll is Set for many rows.
func (m *Map[R]) SetAll(rows map[string]*R) {
	copies := make(map[uint64]map[string]*R)
	for name, row := range rows {
		i := maphash.String(seed, name) % shards
		if copies[i] == nil {
			copies[i] = make(map[string]*R, len(m.shard(i))+1)
			maps.Copy(copies[i], m.shard(i))
		}
		copies[i][name] = row
		if row == nil {
			delete(copies[i], name)
		}
	}
	for i, shard := range copies {
		m.size.Add(int64(len(shard) - len(m.shard(i))))
		m.shards[i].Store(&shard)
	}
}
