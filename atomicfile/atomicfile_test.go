package atomicfile_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/atomicfile"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestReplace(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "made", "file")
	for _, content := range []string{"old", "new"} {
		require.NoError(t, atomicfile.Replace(path, []byte(content)))
		assert.Equal(t, fixture.Text(t, path), content, "the file")
	}
	require.NoError(t, atomicfile.Stage(path, []byte("staged")))
	assert.Equal(t, fixture.Text(t, path), "new", "staging changed the file to")
	require.NoError(t, atomicfile.Commit(path))
	assert.Equal(t, fixture.Text(t, path), "staged", "after the commit the file")
	assert.Error(t, atomicfile.Commit(path), "a commit of nothing succeeded")
}

// TestReplace_LeavesNothingBeside when it cannot be done.
func TestReplace_LeavesNothingBeside(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	// A file cannot take the place of a directory.
	path := filepath.Join(dir, "taken")
	require.NoError(t, os.Mkdir(path, 0o755))
	require.Error(t, atomicfile.Replace(path, []byte("new")), "a directory was replaced")
	names, err := os.ReadDir(dir)
	assert.True(t, err == nil && len(names) == 1, "%d names are left, want the directory's: %v", len(names), err)
}
