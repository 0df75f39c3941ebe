package osfile

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestRename_ReplacesAFileThatAReaderHasOpen(t *testing.T) {
	path := filepath.Join(t.TempDir(), "table")
	require.NoError(t, errors.Join(os.WriteFile(path, []byte("old"), 0o600), os.WriteFile(path+".tmp", []byte("new"), 0o600)))
	reader := require.Value(os.Open(path))(t)
	closed := make(chan error)
	time.AfterFunc(50*time.Millisecond, func() { closed <- reader.Close() })
	require.NoError(t, errors.Join(Rename(path+".tmp", path), <-closed))
	assert.Equal(t, string(require.Value(ReadFile(path))(t)), "new")
}

func TestLock_AdmitsManyReadersOrOneWriter(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	open := func() *os.File { return require.Value(Open(path, os.O_RDWR|os.O_CREATE))(t) }
	first, second := open(), open()
	writer := open()
	defer writer.Close()
	require.NoError(t, errors.Join(Lock(first, Shared), Lock(second, Shared)))
	assert.ErrorIs(t, Lock(writer, Exclusive), ErrLocked)
	require.NoError(t, errors.Join(first.Close(), second.Close()))
	require.NoError(t, Lock(writer, Exclusive))
}

func TestLockDir_HasOneHolderAndLeavesNoFile(t *testing.T) {
	dir := t.TempDir()
	lock := require.Value(LockDir(dir))(t)
	_, err := LockDir(dir)
	assert.ErrorIs(t, err, ErrLocked)
	require.NoError(t, lock.Close())
	require.NoError(t, require.Value(LockDir(dir))(t).Close())
	assert.Equal(t, len(require.Value(os.ReadDir(dir))(t)), 0)
}
