package region_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/internal/disk/osfile"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

// TestOS_SparseFile_TakesSpaceOnlyWhenReserved has a file as RocketMQ makes it: full
// size, no blocks. What it holds must stay.
func TestOS_SparseFile_TakesSpaceOnlyWhenReserved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	require.NoError(t, os.WriteFile(path, []byte("kept"), 0o600))
	const size = 1 << 20
	f := require.Value(osfile.Open(path, os.O_RDWR))(t)
	osfile.AllowHoles(f)
	require.NoError(t, errors.Join(f.Truncate(size), f.Close()))
	r := mapped(t, region.OS{Root: dir}, "file", size)
	defer r.Close()
	n := blocks(t, path)
	assert.True(t, n < size/2, "opening reserved %d bytes", n)
	require.NoError(t, r.Reserve(0, size/2))
	assert.Equal(t, string(r.Bytes()[:4]), "kept", "it holds")
	if n := blocks(t, path); n < size/2 || n >= size {
		t.Errorf("%d bytes have blocks, want about %d", n, size/2)
	}
}

func blocks(t *testing.T, path string) int64 {
	t.Helper()
	return require.Value(osfile.Stat(path))(t).Allocated
}

func TestOS_ReadOnly_ChangesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "file"), []byte("kept"), 0o600))
	fs := region.OS{Root: dir, ReadOnly: true}
	r, err := fs.Open("file", 0)
	require.NoError(t, err)
	defer r.Close()
	assert.Equal(t, string(r.Bytes()), "kept")
	_, err = fs.Open("missing", 10)
	assert.ErrorIs(t, err, region.ErrNotExist, "a missing file")
	assert.True(t, fs.Remove("file") != nil && fs.WriteFile("other", nil) != nil, "something was written")
}
