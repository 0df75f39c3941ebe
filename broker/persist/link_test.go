package persist

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestSave_WithoutHardLinks(t *testing.T) {
	link = func(string, string) error { return syscall.EPERM }
	defer func() { link = os.Link }()
	path := filepath.Join(t.TempDir(), "table.json")
	for n := range 3 {
		require.NoError(t, Save(path, n))
	}
	for name, want := range map[string]string{path: "2", path + ".bak": "1"} {
		got := require.Value(os.ReadFile(name))(t)
		assert.Equal(t, string(got), want, name)
	}
}
