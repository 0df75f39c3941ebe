// Package carried defines the files that hold the records of topics which are kept longer than the commit log.
//
// A file never changes. It holds unchanged copies of the kept records of one range of the log. Tables at the start of the
// file find a record by log offset or by key. The consume queues keep pointing to log offsets, so the number of files
// depends on the bytes kept, not on the number of queues. docs/internals/formats.md has the layout.
package carried

import (
	"cmp"
	"fmt"
	"slices"
)

// Dir is the directory of the files within a store.
const Dir = "carried"

// A Name identifies a file.
type Name struct {
	From, To int64 // the file's records began in this range of the log
	// Generation is higher than the generation of every file that this file replaces.
	Generation int64
}

const nameFormat = "%020d-%020d-%d"

// Path returns the file's path within a store.
func (n Name) Path() string { return Dir + "/" + n.String() }

// String returns the name within Dir.
func (n Name) String() string { return fmt.Sprintf(nameFormat, n.From, n.To, n.Generation) }

// ParseName is the inverse of String.
func ParseName(text string) (n Name, ok bool) {
	_, err := fmt.Sscanf(text, nameFormat, &n.From, &n.To, &n.Generation)
	return n, err == nil && n.From < n.To && n.String() == text
}

// Current returns the valid files in log order, and the replaced files that a crash has left behind.
func Current(names []Name) (current, replaced []Name) {
	slices.SortFunc(names, func(a, b Name) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(b.To, a.To), cmp.Compare(b.Generation, a.Generation))
	})
	for _, n := range names {
		if len(current) > 0 && n.From < current[len(current)-1].To {
			replaced = append(replaced, n)
		} else {
			current = append(current, n)
		}
	}
	return current, replaced
}
