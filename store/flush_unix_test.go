//go:build unix

package store_test

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// The test is not parallel, because it takes all descriptors from the process for a moment.
func TestFlush_OutlastsALackOfDescriptors(t *testing.T) {
	s := keepOpen(t, options(t.TempDir()))
	fill(t, s, 0, 10)
	var limit unix.Rlimit
	require.NoError(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &limit))
	require.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Max: limit.Max}))
	restored := make(chan error)
	time.AfterFunc(200*time.Millisecond, func() { restored <- unix.Setrlimit(unix.RLIMIT_NOFILE, &limit) })
	flushed := s.Flush()
	require.NoError(t, <-restored)
	require.NoError(t, flushed)
	fill(t, s, 10, 10)
	verify(t, s, 20)
}
