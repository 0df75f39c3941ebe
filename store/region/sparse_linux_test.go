package region_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

// sparseFile writes a file with holes, and returns what it holds. It ends in the midst of a page.
func sparseFile(t *testing.T, path string) []byte {
	t.Helper()
	want := make([]byte, 1<<20+100)
	f := require.Value(os.Create(path))(t)
	defer f.Close()
	require.NoError(t, f.Truncate(int64(len(want))))
	for _, at := range []int{5, 70_000, 70_001, 512 << 10, len(want) - 3} {
		copy(want[at:], "xy")
		require.Value(f.WriteAt([]byte("xy"), int64(at)))(t)
	}
	return want
}

func TestOS_ReadOnly_MapsWhatAFileHolds(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "f")
	want := sparseFile(t, path)
	f := require.Value(os.Open(path))(t)
	defer f.Close()
	for _, size := range []int{len(want), 70_001, 1} {
		b := require.Value(region.MapData(f, size, unix.PROT_READ, unix.MAP_SHARED))(t)
		assert.True(t, bytes.Equal(b, want[:size]), "%d bytes are not the file's", size)
		assert.NoError(t, unix.Munmap(b))
	}
	b, err := region.MapData(f, len(want), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE)
	require.NoError(t, err)
	b[5], b[300_000] = 'z', 'z'
	assert.NoError(t, unix.Munmap(b))
	got, err := os.ReadFile(path)
	assert.True(t, err == nil && bytes.Equal(got, want), "the file changed, %v", err)
}

// TestOS_ReadOnly_FullMemoryDisk reads files of a full tmpfs, where holes have no page to be read into.
func TestOS_ReadOnly_FullMemoryDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=1m"); err != nil {
		t.Skipf("a small disk cannot be mounted here, which needs root: %v", err)
	}
	defer func() { assert.NoError(t, unix.Unmount(dir, unix.MNT_DETACH)) }()
	want := sparseFile(t, filepath.Join(dir, "f"))
	require.Error(t, os.WriteFile(filepath.Join(dir, "ballast"), make([]byte, 2<<20), 0o600), "the disk is not full")
	for name, fs := range map[string]region.FS{"read only": region.OS{Root: dir, ReadOnly: true}, "scratch": region.NewScratch(dir)} {
		r := mapped(t, fs, "f", 0)
		assert.True(t, bytes.Equal(r.Bytes(), want), "%s: the bytes are not the file's", name)
		assert.NoError(t, r.Close())
	}
}
