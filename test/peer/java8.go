package peer

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// Java8 returns the java command of a pinned Java 8, which it installs into the user's cache directory on first use.
// It skips the test if that needs micromamba and the machine lacks it.
func Java8(tb testing.TB) string {
	tb.Helper()
	var log strings.Builder
	cmd := exec.CommandContext(tb.Context(), filepath.Join(sourceDir(), "../../tools/release/tool.sh"), "java8")
	cmd.Stderr = &log
	searchPath, err := cmd.Output()
	if err != nil && missing([]string{"micromamba"}) != nil {
		tb.Skip("no Java 8: install micromamba")
	}
	require.NoError(tb, err, "installing Java 8:\n%s", log.String())
	return filepath.Join(filepath.SplitList(string(searchPath))[0], "java")
}
