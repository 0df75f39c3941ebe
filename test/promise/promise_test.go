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
		promised, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, line := range lines(string(promised)) {
			if _, kept := slices.BinarySearch(current, line); !kept && !slices.Contains(implied, line) {
				t.Errorf("%s: removed or changed: %s", file, line)
			}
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
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

func binary(t *testing.T) string {
	t.Helper()
	path, err := peer.Binary()
	require.NoError(t, err)
	return path
}

func request(t *testing.T, s *peer.Target, method, path string) (*http.Response, []byte) {
	t.Helper()
	return requestWith(t, s, method, path, "")
}

func requestWith(t *testing.T, s *peer.Target, method, path, content string) (*http.Response, []byte) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+s.HTTPAddr+path, strings.NewReader(content))
	require.NoError(t, err)
	reply, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	require.NoError(t, err)
	return reply, body
}

// call is a request that must succeed.
func call(t *testing.T, s *peer.Target, method, path string) []byte {
	t.Helper()
	reply, body := request(t, s, method, path)
	require.True(t, reply.StatusCode < http.StatusMultipleChoices, "%s %s: %s %s", method, path, reply.Status, body)
	return body
}
