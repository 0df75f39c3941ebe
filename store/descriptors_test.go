package store_test

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The test is not parallel, because it takes all descriptors from the process for a moment.
func TestFlush_OutlastsALackOfDescriptors(t *testing.T) {
	s := mustOpen(t, options(t.TempDir()))
	defer mustClose(t, s)
	fill(t, s, 0, 10)
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Max: limit.Max}); err != nil {
		t.Fatal(err)
	}
	restored := make(chan error)
	time.AfterFunc(200*time.Millisecond, func() { restored <- unix.Setrlimit(unix.RLIMIT_NOFILE, &limit) })
	flushed := s.Flush()
	if err := <-restored; err != nil || flushed != nil {
		t.Fatal(flushed, err)
	}
	fill(t, s, 10, 10)
	verify(t, s, 20)
}
