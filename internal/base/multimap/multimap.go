// Package multimap finds the rows of a table by one of their fields, without a scan of the table.
package multimap

import (
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/internal/base/collect"
)

// Map holds a set of values for each key. The zero value is empty. It is not safe for concurrent changes.
type Map[K, V comparable] struct{ sets map[K]map[V]struct{} }

// Add puts a value into the set of a key.
func (m *Map[K, V]) Add(key K, value V) {
	if m.sets == nil {
		m.sets = make(map[K]map[V]struct{})
	}
	collect.Inner(m.sets, key)[value] = struct{}{}
}

// Remove takes a value out of the set of a key.
func (m *Map[K, V]) Remove(key K, value V) {
	delete(m.sets[key], value)
	if len(m.sets[key]) == 0 {
		delete(m.sets, key)
	}
}

// Of returns a copy of a key's values, in no order.
func (m *Map[K, V]) Of(key K) []V { return slices.Collect(maps.Keys(m.sets[key])) }

// Keys returns the keys that have values, in no order.
func (m *Map[K, V]) Keys() []K { return slices.Collect(maps.Keys(m.sets)) }
