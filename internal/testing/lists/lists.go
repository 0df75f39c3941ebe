// Package lists builds the lists that tests send and compare. An empty result is nil.
package lists

import "slices"

// Of returns item(0) to item(n-1).
func Of[V any](n int, item func(int) V) []V {
	list := slices.Grow([]V(nil), n)
	for i := range n {
		list = append(list, item(i))
	}
	return list
}

// Map converts each element, in order.
func Map[V, W any](list []V, convert func(V) W) []W {
	return Of(len(list), func(i int) W { return convert(list[i]) })
}

// Where returns the elements that match.
func Where[V any](list []V, matches func(V) bool) (kept []V) {
	for _, element := range list {
		if matches(element) {
			kept = append(kept, element)
		}
	}
	return kept
}

// Count returns how many elements match.
func Count[V any](list []V, matches func(V) bool) int { return len(Where(list, matches)) }

// Sum adds up a number of each element.
func Sum[V any, N int | int64](list []V, number func(V) N) (sum N) {
	for _, element := range list {
		sum += number(element)
	}
	return sum
}
