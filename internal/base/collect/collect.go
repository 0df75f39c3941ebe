// Package collect holds the few operations on slices and maps that the standard library lacks. An empty result is nil.
package collect

import (
	"cmp"
	"maps"
	"slices"
)

// Map converts each item, in order.
func Map[V, W any](list []V, convert func(V) W) []W {
	converted := slices.Grow([]W(nil), len(list))
	for _, item := range list {
		converted = append(converted, convert(item))
	}
	return converted
}

// First returns the first item that matches, or else the zero value.
func First[V any](list []V, matches func(V) bool) (none V) {
	if i := slices.IndexFunc(list, matches); i >= 0 {
		return list[i]
	}
	return none
}

// ByKey returns the values of a map in the order of their keys.
func ByKey[K cmp.Ordered, V any](table map[K]V) []V {
	return Map(slices.Sorted(maps.Keys(table)), func(key K) V { return table[key] })
}

// Put sets a key of a map that may still be nil.
func Put[M ~map[K]V, K comparable, V any](table *M, key K, value V) {
	if *table == nil {
		*table = make(M)
	}
	(*table)[key] = value
}

// Inner returns the map that outer has for a key. It adds an empty map for a new key.
func Inner[K, L comparable, V any](outer map[K]map[L]V, key K) map[L]V {
	if outer[key] == nil {
		outer[key] = make(map[L]V)
	}
	return outer[key]
}
