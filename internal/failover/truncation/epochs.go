package truncation

import (
	"math"
	"slices"
	"sort"
)

// Epoch is the part of the log that one master wrote.
type Epoch struct {
	Epoch       int32
	StartOffset int64
	EndOffset   int64 // set by Until only
}

// Same reports whether two logs have this epoch in common.
func (e Epoch) Same(other Epoch) bool {
	return e.Epoch == other.Epoch && e.StartOffset == other.StartOffset
}

// BegunBy returns the epochs that start at or before an offset.
func BegunBy(list []Epoch, offset int64) []Epoch {
	return list[:sort.Search(len(list), func(i int) bool { return list[i].StartOffset > offset })]
}

// Until returns a copy of the epochs of a log that ends at end, each with its own end.
func Until(saved []Epoch, end int64) []Epoch {
	list := slices.Clone(BegunBy(saved, end))
	for i := range slices.Backward(list) {
		list[i].EndOffset, end = end, list[i].StartOffset
	}
	return list
}

// Last returns the newest epoch, or the zero value.
func Last(list []Epoch) Epoch {
	if len(list) == 0 {
		return Epoch{}
	}
	return list[len(list)-1]
}

// SharedEnd returns the end of the newest epoch that slave and master share, in the log where that epoch ends first.
// Without a shared epoch it returns math.MaxInt64.
func SharedEnd(slave, master []Epoch) int64 {
	for _, e := range slices.Backward(slave) {
		switch i := slices.IndexFunc(master, e.Same); {
		case i < 0:
		case i+1 < len(master):
			return min(e.EndOffset, master[i+1].StartOffset)
		default:
			return e.EndOffset
		}
	}
	return math.MaxInt64
}
