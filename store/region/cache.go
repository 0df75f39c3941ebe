package region

import (
	"io"
	"os"

	"github.com/wheelmq/wheelmq/internal/disk/osfile"
	"github.com/wheelmq/wheelmq/internal/disk/pages"
)

// Cache is the part of the system's page cache that holds a Region. Its failures are harmless: a page is read when it
// is accessed.
type Cache interface {
	// Resident reports whether [from, to) can be read without the disk.
	Resident(from, to int) bool
	// Await returns when [from, to) is in memory. It waits in a system call, because a goroutine that waits in a page
	// fault keeps its processor and holds up the garbage collector.
	Await(from, to int)
	// Evict frees the memory of the unchanged pages in [from, to).
	Evict(from, to int)
}

// CacheOf returns the Cache of a Region, or nil if it is always in memory.
func CacheOf(r Region) Cache {
	switch r := r.(type) {
	case faultyRegion:
		return CacheOf(r.Region)
	case killableRegion:
		return CacheOf(r.Region)
	case Cache:
		return r
	}
	return nil
}

// Write copies b to a reserved range. For a long range that is written once, it is cheaper than a copy to Bytes.
func Write(r Region, at int, b []byte) error {
	if file, ok := r.(*osRegion); ok {
		return file.write(at, b)
	}
	copy(r.Bytes()[at:], b)
	return nil
}

// Discard frees the disk space of [from, to), which then reads as zeros. It returns false if the system cannot do that.
func Discard(r Region, from, to int) bool {
	file, ok := CacheOf(r).(*osRegion)
	if !ok {
		return false
	}
	f, err := osfile.Open(file.path, os.O_RDWR)
	if err != nil {
		return false
	}
	defer f.Close()
	return punchHole(f, from, to) == nil
}

// pages returns the whole pages that hold [from, to).
func (r *osRegion) pages(from, to int) []byte {
	to = min(to, len(r.b))
	return r.b[min(from-from%os.Getpagesize(), to):to]
}

// Resident implements Cache.
func (r *osRegion) Resident(from, to int) bool { return pages.Resident(r.pages(from, to)) }

// Await implements Cache.
func (r *osRegion) Await(from, to int) {
	if b := r.pages(from, to); len(b) == 0 || populateForReading(b) {
		return
	}
	f, err := osfile.Open(r.path, os.O_RDONLY)
	if err != nil {
		return
	}
	defer f.Close()
	_, _ = io.Copy(io.Discard, io.NewSectionReader(f, int64(from), int64(to-from)))
}

// Evict implements Cache. The system frees only the pages that are not mapped.
func (r *osRegion) Evict(from, to int) {
	b := r.pages(from, to)
	if len(b) == 0 {
		return
	}
	dropPageEntries(b)
	dropCached(r.path, from, to)
}
