package store_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

func TestStore_MeasuresTheVolumeOfTheLog(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	volume, err := os.MkdirTemp("/dev/shm", "wheelmq-log")
	if err != nil {
		t.Skip("no second file system:", err)
	}
	defer os.RemoveAll(volume)
	require.NoError(t, os.Symlink(volume, filepath.Join(dir, "commitlog")))
	want := require.Value(region.OS{Root: volume}.Space())(t)
	s := keepOpen(t, options(dir))
	// A tmpfs has a fixed size, whatever other tests write.
	got, err := s.LogSpace()
	assert.True(t, err == nil && got.Used+got.Free == want.Used+want.Free, "the log's disk is %+v, %v; want %+v", got, err, want)
}
