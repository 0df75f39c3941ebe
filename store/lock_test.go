package store_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
)

// TestLockShared keeps readers and servers apart, and makes no lock file.
func TestLockShared(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	unlock, err := store.LockShared(dir)
	require.NoError(t, err)
	unlock()
	_, err = os.Stat(filepath.Join(dir, "lock"))
	assert.ErrorIs(t, err, os.ErrNotExist, "a lock file in a directory that was never open")
	s := mustOpen(t, options(dir))
	_, err = store.LockShared(dir)
	assert.ErrorIs(t, err, store.ErrLocked, "beside a server")
	mustClose(t, s)
	unlock = require.Value(store.LockShared(dir))(t)
	assert.ErrorIs(t, refusal(options(dir)), store.ErrLocked, "a server beside a reader")
	unlock()
	mustClose(t, mustOpen(t, options(dir)))
}
