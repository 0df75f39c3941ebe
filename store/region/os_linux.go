package region

import (
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/base/kernel"
)

// holesAreExact reports whether SEEK_DATA finds everything that was written through a mapping.
const holesAreExact = true

// writesAreMapped means that the sync of a mapping covers what was written to its file.
const writesAreMapped = true

func syncFileSystem(dir *os.File) error { return unix.Syncfs(int(dir.Fd())) }

func allocateRange(f *os.File, from, to int) error {
	return unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, int64(from), int64(to-from))
}

func zeroRange(f *os.File, from, to int) error {
	return unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_ZERO_RANGE|unix.FALLOC_FL_KEEP_SIZE, int64(from), int64(to-from))
}

func punchHole(f *os.File, from, to int) error {
	return unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, int64(from), int64(to-from))
}

// populateStep bounds one call, which holds the lock of the address space. A thread that maps memory waits for it, and
// other threads' page faults wait for that thread.
const populateStep = 256 << 10

// populate creates pages ahead of the writer. Per page, that costs as much as writing zeros ahead and less than pwrite
// instead of a mapping. Huge pages gain nothing, because a sync writes them whole.
func populate(b []byte) {
	for step := range slices.Chunk(b, populateStep) {
		// Kernels before 5.14 lack this advice and fault the pages one by one.
		kernel.Madvise.Note(unix.Madvise(step, unix.MADV_POPULATE_WRITE))
	}
}

// dropPageEntries drops the page table entries of a shared mapping. Its content stays in the page cache, dirty or not.
func dropPageEntries(b []byte) { kernel.Madvise.Note(unix.Madvise(b, unix.MADV_DONTNEED)) }

func onTmpfs(f *os.File) bool {
	var disk unix.Statfs_t
	return unix.Fstatfs(int(f.Fd()), &disk) == nil && disk.Type == unix.TMPFS_MAGIC
}

// populateForReading reads and maps pages. It returns false if the kernel refuses, or is older than 5.14.
func populateForReading(b []byte) bool {
	for step := range slices.Chunk(b, populateStep) {
		if err := unix.Madvise(step, unix.MADV_POPULATE_READ); err == unix.EINVAL || kernel.Madvise.Note(err) {
			return false
		}
	}
	return true
}

func dropCached(path string, from, to int) {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return
	}
	kernel.Fadvise.Note(unix.Fadvise(fd, int64(from), int64(to-from), unix.FADV_DONTNEED))
	_ = unix.Close(fd) // nothing was written
}
