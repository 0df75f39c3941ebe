package spillsort

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestCreateFile_FallsBackToTheWorkingDirectory(t *testing.T) {
	dir := t.TempDir()
	absent := filepath.Join(dir, "absent")
	t.Chdir(dir)
	t.Setenv("TMPDIR", "")
	require.NoError(t, require.Value(createFile(absent))(t).Close())
	assert.Len(t, require.Value(os.ReadDir(dir))(t), 1)

	require.NoError(t, os.RemoveAll(dir))
	_, err := createFile(absent)
	require.ErrorContains(t, err, absent)
}
