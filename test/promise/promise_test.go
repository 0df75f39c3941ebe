// Package promise checks that everything a released version offered still works. Each directory of testdata describes
// one release; CONTRIBUTING.md says how to add one.
package promise

import (
	"bytes"
	"flag"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

var (
	record = flag.String("record", "", "write testdata/`VERSION` from WHEELMQ_BIN and -source")
	source = flag.String("source", "../..", "the source tree of WHEELMQ_BIN")
)

func save(t *testing.T, name string, content []byte) {
	t.Helper()
	fixture.Write(t, filepath.Join("testdata", *record, name), string(content))
}

// released returns the file of that name from every release.
func released(t *testing.T, name string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join("testdata", "*", name))
	require.NotEqual(t, len(files), 0, "no release has a %s (%v)", name, err)
	return files
}

// keeps fails for each line of a released surface that the current one lacks. It does not record the lines that are
// implied, which count as kept.
func keeps(t *testing.T, name string, current []string, implied ...string) {
	t.Helper()
	current = slices.Compact(slices.Sorted(slices.Values(current)))
	if *record != "" {
		save(t, name, []byte(strings.Join(current, "\n")+"\n"))
	}
	for _, file := range released(t, name) {
		for _, line := range lines(fixture.Text(t, file)) {
			_, kept := slices.BinarySearch(current, line)
			assert.False(t, !kept && !slices.Contains(implied, line), "%s: removed or changed: %s", file, line)
		}
	}
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' })
}

// output runs a program that must succeed.
func output(t *testing.T, program string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	require.NoError(t, err, "%s\n%s%s", cmd, out, &stderr)
	return string(out)
}

// call is a request that must succeed.
func call(t *testing.T, s *peer.Target, method, path string) []byte {
	t.Helper()
	status, body := peer.HTTP(t, method, s.HTTPAddr+path, "")
	require.True(t, status < http.StatusMultipleChoices, "%s %s: %d %s", method, path, status, body)
	return []byte(body)
}
