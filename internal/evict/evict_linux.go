package evict

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/await"
)

// Below takes the files that this process has mapped at or below a path out of memory. It skips the test on a file system
// that has no disk.
func Below(tb testing.TB, dir string) {
	tb.Helper()
	var disk unix.Statfs_t
	if unix.Statfs(dir, &disk) == nil && disk.Type == unix.TMPFS_MAGIC {
		tb.Skip("this file system keeps its files in memory")
	}
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		tb.Fatal(err)
	}
	for line := range strings.Lines(string(maps)) {
		_, name, found := strings.Cut(strings.TrimSpace(line), dir)
		if !found {
			continue
		}
		// The kernel keeps a page that is busy.
		await.Until(tb, "the eviction of "+dir+name, func() bool {
			gone, err := evict(line, dir+name)
			if err != nil {
				tb.Fatal(err)
			}
			return gone
		})
	}
}

// evict frees the pages of the mapping that a line of /proc/self/maps describes, and reports whether all are gone.
func evict(line, path string) (gone bool, err error) {
	var from, to uintptr
	if _, err := fmt.Sscanf(line, "%x-%x", &from, &to); err != nil {
		return false, err
	}
	if _, _, errno := unix.Syscall(unix.SYS_MADVISE, from, to-from, unix.MADV_DONTNEED); errno != 0 {
		return false, errno
	}
	if err := freePages(path); err != nil {
		return false, err
	}
	resident := make([]byte, int(to-from)/os.Getpagesize())
	if _, _, errno := unix.Syscall(unix.SYS_MINCORE, from, to-from, uintptr(unsafe.Pointer(&resident[0]))); errno != 0 {
		return false, errno
	}
	return !slices.Contains(resident, 1), nil
}

func freePages(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
}
