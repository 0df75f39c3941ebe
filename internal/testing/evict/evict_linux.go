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

	"github.com/wheelmq/wheelmq/internal/testing/await"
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
	program, err := os.Executable()
	if err != nil {
		tb.Fatal(err)
	}
	for line := range strings.Lines(string(maps)) {
		var from, to uintptr
		if _, err := fmt.Sscanf(line, "%x-%x", &from, &to); err != nil {
			tb.Fatal(err)
		}
		if strings.Contains(line, program) {
			keep(from, to)
		}
		_, name, found := strings.Cut(strings.TrimSpace(line), dir)
		if !found {
			continue
		}
		// The kernel keeps a page that is busy.
		await.Until(tb, "the eviction of "+dir+name, func() bool {
			gone, err := evict(from, to, dir+name)
			if err != nil {
				tb.Fatal(err)
			}
			return gone
		})
	}
}

// keep holds the test's own code in memory, because a thread's count of blocks also includes the code that the thread loads.
// A user who may not lock that much memory only loads the code.
func keep(from, to uintptr) {
	if _, _, errno := unix.Syscall(unix.SYS_MLOCK, from, to-from, 0); errno != 0 {
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, from, to-from, unix.MADV_POPULATE_READ)
	}
}

// evict frees the pages of a mapping, and reports whether all are gone.
func evict(from, to uintptr, path string) (gone bool, err error) {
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
