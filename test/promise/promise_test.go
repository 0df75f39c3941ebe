// Package promise checks that everything a released version offered still works. Each directory of testdata describes
// one release; CONTRIBUTING.md says how to add one.
package promise

import (
	"bytes"
	"flag"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

var (
	record = flag.String("record", "", "write testdata/`VERSION` from WHEELMQ_BIN and -source")
	source = flag.String("source", "../..", "the source tree of WHEELMQ_BIN")
)

func save(t *testing.T, name string, content []byte) {
	t.Helper()
	dir := filepath.Join("testdata", *record)
	require.NoError(t, os.MkdirAll(dir, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o644))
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
		promised := require.Value(os.ReadFile(file))(t)
		for _, line := range lines(string(promised)) {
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

func binary(t *testing.T) string {
	t.Helper()
	return require.Value(peer.Binary())(t)
}

func request(t *testing.T, s *peer.Target, method, path string) (*http.Response, []byte) {
	t.Helper()
	return requestWith(t, s, method, path, "")
}

func requestWith(t *testing.T, s *peer.Target, method, path, content string) (*http.Response, []byte) {
	t.Helper()
	r := require.Value(http.NewRequestWithContext(t.Context(), method, "http://"+s.HTTPAddr+path, strings.NewReader(content)))(t)
	reply := require.Value(http.DefaultClient.Do(r))(t)
	defer reply.Body.Close()
	body := require.Value(io.ReadAll(reply.Body))(t)
	return reply, body
}

// call is a request that must succeed.
func call(t *testing.T, s *peer.Target, method, path string) []byte {
	t.Helper()
	reply, body := request(t, s, method, path)
	require.True(t, reply.StatusCode < http.StatusMultipleChoices, "%s %s: %s %s", method, path, reply.Status, body)
	return body
}
