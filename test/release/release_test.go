// Package release_test installs and runs what a release contains. Apart from those of images and filters, the
// tests need the output of "make release" in $WHEELMQ_DIST, and those that start systemd or Docker need root.
package release_test

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

const (
	checkout = "../.."
	platform = "linux_" + runtime.GOARCH
)

// shell runs scripts through a command prefix, such as "runc exec ID", or on this machine if the prefix is empty.
type shell struct {
	t      *testing.T
	prefix []string
}

func host(t *testing.T) shell { return shell{t: t} }

func (s shell) try(command ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Minute) // t.Context ends before cleanups run
	defer cancel()
	command = slices.Concat(s.prefix, command)
	out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// run returns the output of a command, which must succeed.
func (s shell) run(command ...string) string {
	s.t.Helper()
	out, err := s.try(command...)
	require.NoError(s.t, err, "%s\n%s", strings.Join(command, " "), out)
	return out
}

// script runs a Bash script with arguments and stops at its first failure.
func (s shell) script(text string, args ...string) string {
	s.t.Helper()
	const report = `trap 'echo "failed: $BASH_COMMAND"' ERR; `
	return s.run(append([]string{"bash", "-euo", "pipefail", "-c", report + text, "script"}, args...)...)
}

// expect runs a command of plain words and checks that its output contains want.
func (s shell) expect(command, want string) {
	s.t.Helper()
	require.Contains(s.t, s.run(strings.Fields(command)...), want, command)
}

// await repeats a command of plain words until its output contains want.
func (s shell) await(command, want string) {
	s.t.Helper()
	await.Until(s.t, command+" to print "+want, func() bool {
		time.Sleep(100 * time.Millisecond) // each attempt starts processes
		out, _ := s.try(strings.Fields(command)...)
		return strings.Contains(out, want)
	})
}

// fill stores a plain and a pending message.
func (s shell) fill() {
	s.t.Helper()
	s.run("wheelmq", "send", "orders", "first-order", "--timeout", await.Request.String())
	s.run("wheelmq", "send", "reminders", "pay", "--in=24h", "--timeout", await.Request.String())
}

// expectFilled checks the messages of fill.
func (s shell) expectFilled() {
	s.t.Helper()
	s.expect("wheelmq tail orders --timeout="+await.Request.String(), "first-order")
	s.await("wheelmq timers list", "reminders")
}

// useTools puts pinned tools on the PATH.
func useTools(t *testing.T, names ...string) {
	t.Helper()
	out := host(t).run(append([]string{checkout + "/tools/release/tool.sh"}, names...)...)
	t.Setenv("PATH", out[strings.LastIndexByte(out, '\n')+1:])
}

// release is a directory of release files.
type release struct{ dir, version string }

func built(t *testing.T) release {
	t.Helper()
	dir := os.Getenv("WHEELMQ_DIST")
	if dir == "" {
		t.Skip("make test-release runs this")
	}
	return release{dir, host(t).run("cat", dir+"/work/version")}
}

// file returns the path of this platform's file with the given extension.
func (r release) file(extension string) string {
	return filepath.Join(r.dir, "wheelmq_"+r.version+"_"+platform+"."+extension)
}

func readJSON(t *testing.T, file string, value any) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(fixture.Text(t, file)), value))
}
