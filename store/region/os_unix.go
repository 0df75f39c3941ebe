//go:build unix

package region

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/base/kernel"
)

func extend(f *os.File, _ string, size int) error { return f.Truncate(int64(size)) }

func (OS) removeAll(path string) error { return os.RemoveAll(path) }

// freeRemoved has nothing to do, because the kernel frees a removed file with its last mapping.
func (OS) freeRemoved() {}

func (r *osRegion) flush(from, to int) error { return unix.Msync(r.b[from:to], unix.MS_SYNC) }

func unmap(b []byte) error { return unix.Munmap(b) }

func mapPrivate(f *os.File, size int) ([]byte, error) {
	return mapRead(f, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_NORESERVE)
}

func (o OS) mapShared(f *os.File, size int) ([]byte, error) {
	if o.ReadOnly {
		return mapRead(f, size, unix.PROT_READ, unix.MAP_SHARED)
	}
	return unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
}

// blankStep is Blank's write size. The kernel creates folios of up to this size and writes each back whole.
const blankStep = 64 << 10

var blanks [blankStep]byte

// Blank implements Region. A write creates many pages at once, while faults read them one by one. Failure is
// harmless.
func (r *osRegion) Blank(from, to int) {
	if to = min(to, len(r.b)); to <= from {
		return
	}
	if fd, err := unix.Open(r.path, unix.O_WRONLY|unix.O_CLOEXEC, 0); err == nil {
		for at := from; at < to && err == nil; at += blankStep {
			_, err = unix.Pwrite(fd, blanks[:min(blankStep, to-at)], int64(at))
		}
		_ = unix.Close(fd) // no data depends on it
	}
	r.Prefault(from, to)
}

// Written implements Region. Linux reports reserved but unwritten blocks as holes.
func (r *osRegion) Written(after int) (from, to int) {
	if !holesAreExact {
		return after, len(r.b)
	}
	f, err := os.Open(r.path)
	if err != nil {
		return after, len(r.b)
	}
	defer f.Close()
	at, err := unix.Seek(int(f.Fd()), int64(after), unix.SEEK_DATA)
	if errors.Is(err, unix.ENXIO) || (err == nil && at >= int64(len(r.b))) {
		return len(r.b), len(r.b)
	}
	if err != nil {
		return after, len(r.b)
	}
	end, err := unix.Seek(int(f.Fd()), at, unix.SEEK_HOLE)
	if err != nil || end > int64(len(r.b)) {
		end = int64(len(r.b))
	}
	return int(at), int(end)
}

// ReadAhead sets whether a page fault in r reads more than its own page. At first a fault does.
func ReadAhead(r Region, on bool) {
	advice := unix.MADV_RANDOM
	if on {
		advice = unix.MADV_NORMAL
	}
	if file, ok := CacheOf(r).(*osRegion); ok {
		kernel.Madvise.Note(unix.Madvise(file.b, advice))
	}
}
