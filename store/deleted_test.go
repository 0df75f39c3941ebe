package store_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/require"
)

// TestFlush_OfAFileThatRetentionDeletes must not make the store refuse everything.
func TestFlush_OfAFileThatRetentionDeletes(t *testing.T) {
	t.Parallel()
	s := mustOpen(t, options(t.TempDir()))
	fill(t, s, 0, 700)
	s.DiscardOldest()
	require.NoError(t, s.FlushLogStep(), "flush")
	require.NoError(t, s.Writable())
	mustClose(t, s)
}
