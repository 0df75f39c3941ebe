//go:build unix

package region

import (
	"errors"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// mapRead maps an unchanging file read-only or privately. On tmpfs it maps zero pages in place of holes, because
// reading a hole takes space and raises SIGBUS when the disk is full.
func mapRead(f *os.File, size, prot, flags int) ([]byte, error) {
	if onTmpfs(f) {
		return mapData(f, size, prot, flags)
	}
	return unix.Mmap(int(f.Fd()), 0, size, prot, flags)
}

// maxExtents limits the mappings per file; Linux allows a process about 65,000.
const maxExtents = 256

// mapData maps a file's data extents over zero pages.
func mapData(f *os.File, size, prot, flags int) ([]byte, error) {
	b, err := unix.Mmap(-1, 0, size, prot, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
	if err != nil {
		return nil, err
	}
	for at, n := 0, 0; at < size; n++ {
		from, to, err := dataFrom(f, at, size)
		if err == nil && n == maxExtents {
			to = size
		}
		if err == nil && from < to {
			_, err = unix.MmapPtr(int(f.Fd()), int64(from), unsafe.Pointer(&b[from]), uintptr(to-from), prot, flags|unix.MAP_FIXED)
		}
		if err != nil {
			return nil, errors.Join(fmt.Errorf("map bytes %d to %d: %w", from, to, err), unix.Munmap(b))
		}
		at = to
	}
	return b, nil
}

// dataFrom returns the next page-aligned data extent. from == end means none.
func dataFrom(f *os.File, after, end int) (from, to int, err error) {
	at, err := unix.Seek(int(f.Fd()), int64(after), unix.SEEK_DATA)
	if errors.Is(err, unix.ENXIO) || (err == nil && at >= int64(end)) {
		return end, end, nil
	}
	if err != nil {
		return after, end, err
	}
	hole, err := unix.Seek(int(f.Fd()), at, unix.SEEK_HOLE)
	if err != nil {
		return after, end, err
	}
	page := int64(os.Getpagesize())
	from, to = int(at-at%page), int(hole+(page-hole%page)%page)
	return from, min(to, end), nil
}
