// Package examples_test runs the projects in examples/ as a user would: from a copy outside the checkout.
package examples_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// inCheckout returns the absolute path of a file in the repository.
func inCheckout(t *testing.T, path string) string {
	t.Helper()
	return require.Value(filepath.Abs(filepath.Join("../..", path)))(t)
}

// copyOut copies a directory of the repository to a temporary one. It omits what Git ignores, such as build output.
func copyOut(t *testing.T, path string) string {
	t.Helper()
	source, dir := inCheckout(t, path), t.TempDir()
	files := run(t, source, nil, "git", "ls-files", "--cached", "--others", "--exclude-standard")
	for line := range strings.Lines(files) {
		name := strings.TrimSpace(line)
		fixture.Write(t, filepath.Join(dir, name), fixture.Text(t, filepath.Join(source, name)))
	}
	return dir
}

// run runs a command in dir with additional environment variables, and returns its output. The command must succeed.
func run(t *testing.T, dir string, env []string, command ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), env...)
	output, err := cmd.CombinedOutput()
	require.NoError(t, err, "%v:\n%s", command, output)
	return string(output)
}
