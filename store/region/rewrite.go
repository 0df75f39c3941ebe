package region

import (
	"errors"
	"io/fs"
)

// smallestPage is the least size of a memory page, bytes.
const smallestPage = 4096

// Rewrite makes the next Sync write the reserved bytes [from, to) even if they count as written. After a failed sync
// Linux marks the pages clean and keeps them in its cache, where they outlive the process. Nothing else may write the
// range meanwhile.
func Rewrite(r Region, from, to int) {
	r.Prefault(from, to) // much faster than a fault for each page, where the system has it
	b := r.Bytes()
	for at := from; at < to; at += smallestPage - at%smallestPage {
		store(&b[at], b[at])
	}
}

// store keeps the compiler from dropping a write that changes nothing.
//
//go:noinline
func store(p *byte, value byte) { *p = value }

// MayHaveDropped reports whether an error of a sync may have cost data, so that a second attempt would prove nothing.
// Only a file that could not be opened has lost nothing.
func MayHaveDropped(err error) bool {
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Op == "open" {
		return false
	}
	return err != nil
}
