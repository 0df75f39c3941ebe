package windows

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

const binary = `..\..\bin\wheelmq.exe`

// topics cannot be directory names on Windows.
var topics = []string{"a|b", "CON"}

type server struct {
	NameServer string // from the ready file

	process *exec.Cmd
	stdin   io.Closer
}

func serve(t *testing.T, args ...string) *server {
	t.Helper()
	ready := filepath.Join(t.TempDir(), "ready.json")
	args = append([]string{"serve", "--free-ports", "--exit-with-stdin", "--ready-file", ready, "bindAddress=127.0.0.1"}, args...)
	s := &server{process: exec.Command(binary, args...)}
	s.process.Stderr = t.Output()
	s.stdin = require.Value(s.process.StdinPipe())(t)
	require.NoError(t, s.process.Start())
	t.Cleanup(s.kill)
	await.Until(t, "the ready file", func() bool {
		text, err := os.ReadFile(ready)
		return err == nil && json.Unmarshal(text, s) == nil
	})
	return s
}

func serveStore(t *testing.T, dir string) *server {
	t.Helper()
	return serve(t, "--store", dir, "mappedFileSizeCommitLog=8388608", "messageDelayLevel=5s")
}

// kill ignores errors, because the server may have stopped already.
func (s *server) kill() {
	_ = s.process.Process.Kill()
	_ = s.process.Wait()
}

func (s *server) stop(t *testing.T) {
	t.Helper()
	require.NoError(t, errors.Join(s.stdin.Close(), s.process.Wait()))
}

func run(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(await.Deadline(t), binary, args...).CombinedOutput()
	require.NoError(t, err, "%v: %s", args, out)
	return string(out)
}

func (s *server) run(t *testing.T, args ...string) string {
	t.Helper()
	return run(t, append(args, "-n", s.NameServer, "--timeout", await.Patience.String())...)
}

// awaitOnce waits until a topic holds the bodies, and checks that none is duplicated.
func (s *server) awaitOnce(t *testing.T, topic string, bodies ...string) {
	t.Helper()
	var messages string
	await.Until(t, fmt.Sprint(bodies, " in ", topic), func() bool {
		messages = s.run(t, "tail", topic)
		return !slices.ContainsFunc(bodies, func(body string) bool { return !strings.Contains(messages, body) })
	})
	for _, body := range bodies {
		assert.Equal(t, strings.Count(messages, body), 1, "%s in %s", body, messages)
	}
}

func TestMain(m *testing.M) {
	fixture.RaiseDiskRatios()
	m.Run()
}

func TestMemory_DeliversADelayedMessage(t *testing.T) {
	s := serve(t, "--memory")
	s.run(t, "send", "orders", "timer-body", "--in", "1s")
	s.awaitOnce(t, "orders", "timer-body")
	// The name server's port also serves HTTP.
	assert.Contains(t, run(t, "timers", "count", "--http", s.NameServer), "0")
	s.stop(t)
}

func TestKill_KeepsDelayedMessages(t *testing.T) {
	dir := t.TempDir()
	s := serveStore(t, dir)
	for _, topic := range topics {
		s.run(t, "send", topic, "plain-body")
		s.run(t, "send", topic, "distant-body", "--in", "2h") // pending at the kill, however slow the machine is
	}
	for _, topic := range topics {
		s.run(t, "send", topic, "timer-body", "--in", "5s")
		s.run(t, "send", topic, "level-body", "--level", "1")
	}
	s.kill()

	s = serveStore(t, dir)
	for _, topic := range topics {
		s.awaitOnce(t, topic, "plain-body", "timer-body", "level-body")
		s.run(t, "timers", "fire", "--topic", topic, "--yes")
		s.awaitOnce(t, topic, "distant-body")
	}
	out, err := exec.Command(binary, "store", "check", dir).CombinedOutput()
	assert.True(t, err != nil && strings.Contains(string(out), "in use"), "a running server's store is not locked: %s", out)
	s.stop(t)
	run(t, "store", "check", dir)
}

func TestCopies_KeepTheNamesOfTopics(t *testing.T) {
	dir, backup := t.TempDir(), t.TempDir()
	s := serveStore(t, dir)
	for _, topic := range topics {
		s.run(t, "send", topic, "plain-body")
	}
	s.stop(t) // writes the queues' files
	s = serveStore(t, dir)
	s.run(t, "backup", backup)
	s.stop(t)
	manifest := require.Value(os.ReadFile(filepath.Join(backup, "backup.json")))(t)
	for _, topic := range topics {
		assert.Contains(t, string(manifest), "consumequeue/"+topic+"/")
	}
	for name, command := range map[string][]string{"restore": {"restore", backup}, "export": {"store", "export", dir}} {
		t.Run(name, func(t *testing.T) {
			copied := t.TempDir()
			run(t, append(command, "--to", copied)...)
			s := serveStore(t, copied)
			for _, topic := range topics {
				s.awaitOnce(t, topic, "plain-body")
			}
			s.stop(t)
		})
	}
}

func TestConfig_RejectsAPathThatHasLostItsBackslashes(t *testing.T) {
	file := filepath.Join(t.TempDir(), "broker.conf")
	require.NoError(t, os.WriteFile(file, []byte(`storePathRootDir=C:\data\store`+"\r\n"), 0o600))
	out, err := exec.Command(binary, "serve", "--free-ports", "--exit-with-stdin", "-c", file, "bindAddress=127.0.0.1").CombinedOutput()
	assert.True(t, err != nil && strings.Contains(string(out), "drops single backslashes"), "%v: %s", err, out)
}
