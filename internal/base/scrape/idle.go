package scrape

import (
	"hash/maphash"
	"slices"
	"sync"
)

// Idle selects the rows that a scrape leaves out: those whose gauges are all 0 and whose values have been the same at
// every scrape for AfterMs. The zero value leaves out none.
type Idle struct{ NowMs, AfterMs int64 }

// changes remembers when each row of a table last changed.
type changes struct {
	mu   sync.Mutex        // guards rows
	rows map[uint64]change // by the hash of the labels
}

type change struct {
	values uint64 // their hash
	atMs   int64
}

var seed = maphash.MakeSeed()

func hashOf[T comparable](list []T) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	for _, item := range list {
		maphash.WriteComparable(&h, maphash.Comparable(seed, item))
	}
	return h.Sum64()
}

// active returns the numbers of the rows that are not idle, in the order of their labels.
func (c *changes) active(rows *Rows, idle Idle) []int {
	if idle.AfterMs == 0 {
		return rows.sorted()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.rows
	c.rows = make(map[uint64]change, rows.count()) // without the rows that are gone
	return slices.DeleteFunc(rows.sorted(), func(row int) bool {
		key, values := hashOf(rows.labelsOf(row)), hashOf(rows.valuesOf(row))
		last, known := before[key]
		if !known || last.values != values {
			last = change{values, idle.NowMs}
		}
		c.rows[key] = last
		return idle.NowMs-last.atMs >= idle.AfterMs && rows.gaugesAreZero(row)
	})
}

func (r *Rows) gaugesAreZero(row int) bool {
	for i := range r.table.Columns {
		if r.table.Columns[i].Kind == Gauge && r.cell(row, i)[0] != 0 {
			return false
		}
	}
	return true
}
