package store_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
)

// RocketMQ 5.5.0 wrote testdata/kvStore: five pops and an acknowledgement, a restart, more of both, and a kill.
func TestOpen_PopStateInRocksDB(t *testing.T) {
	t.Parallel()
	with := func(dir, state string) string {
		require.NoError(t, os.CopyFS(filepath.Join(dir, "kvStore"), os.DirFS("testdata/kvStore/"+state)))
		return dir
	}
	refuses := func(dir, want string) {
		_, err := store.Open(options(dir))
		assert.True(t, errors.Is(err, store.ErrUnsupported) && strings.Contains(err.Error(), want), "got %v, want a refusal with %q", err, want)
	}
	refuses(with(t.TempDir(), "inflight"), "3 unacknowledged popped messages in RocksDB (kvStore: run mqadmin exportPopRecord")
	mustClose(t, mustOpen(t, options(with(t.TempDir(), "settled"))))

	damaged := with(t.TempDir(), "settled")
	write(t, damaged, "kvStore/000011.sst", "x")
	refuses(damaged, "may be unacknowledged")

	takenOver := t.TempDir()
	mustClose(t, mustOpen(t, options(takenOver)))
	mustClose(t, mustOpen(t, options(with(takenOver, "inflight"))))
}
