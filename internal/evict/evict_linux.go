package evict

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// Below takes the files that this process has mapped below a directory out of memory. It skips the test on a file system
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
		if err := errors.Join(unmapPages(line), freePages(dir+name)); err != nil {
			tb.Fatal(err)
		}
	}
}

// unmapPages takes the pages out of the mapping that a line of /proc/self/maps describes.
func unmapPages(line string) error {
	var from, to uintptr
	if _, err := fmt.Sscanf(line, "%x-%x", &from, &to); err != nil {
		return err
	}
	if _, _, errno := unix.Syscall(unix.SYS_MADVISE, from, to-from, unix.MADV_DONTNEED); errno != 0 {
		return errno
	}
	return nil
}

func freePages(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
}
