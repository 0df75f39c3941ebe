package main

import (
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// smallLog keeps a digest of the store quick.
const smallLog = "mappedFileSizeCommitLog=8388608"

// TestTimers_Store looks into a store whose server is stopped, and changes nothing in it.
func TestTimers_Store(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := startServer(t, "serve", "--free-ports", "--bind", "127.0.0.1", "--store", dir, "--test-api", smallLog)
	for _, body := range []string{
		`{"topic":"orders","text":"soon","keys":"k0","properties":{"TIMER_DELAY_SEC":"600"}}`,
		`{"topic":"orders","text":"hours","keys":"k1","properties":{"TIMER_DELAY_SEC":"36000"}}`,
		`{"topic":"bills","text":"days","keys":"k2","properties":{"TIMER_DELAY_SEC":"200000"}}`,
		`{"topic":"bills","text":"level","keys":"k3","delayLevel":18}`,
		`{"topic":"bills","text":"cancelled","keys":"k4","properties":{"TIMER_DELAY_SEC":"100000"}}`,
	} {
		s.post(t, "/test/messages", body)
	}
	page := pendingPage(t, "find", "k4", "--http", s.ready.HTTP)
	require.Equal(t, len(page.Pending), 1)
	timers(t, 0, "cancel", page.Pending[0].ID, "--http", s.ready.HTTP)
	running, _ := timers(t, 0, "list", "--json", "--http", s.ready.HTTP)
	_, said := timers(t, 1, "list", "--store", dir)
	assert.Contains(t, said, "stop the server")
	s.stop(t)
	before := digest(t, dir)
	stopped, _ := timers(t, 0, "list", "--json", "--store", dir)
	assert.Equal(t, stopped, running)
	if out, _ := timers(t, 0, "list", "--store", dir, "--topic", "orders", "--limit", "1"); !strings.Contains(out, "more:") || strings.Contains(out, "bills") {
		t.Errorf("list: %s", out)
	}
	if out, _ := timers(t, 0, "count", "--store", dir); !strings.Contains(out, "2  ") || !strings.Contains(out, "4  ") {
		t.Errorf("count: %s", out)
	}
	timers(t, 0, "count", "--store", dir, "--step", "24h")
	timers(t, 1, "count", "--store", dir, "--step", "0")
	assert.Contains(t, succeeds(t, "timers", "find", "k2", "--store", dir), "bills")
	timers(t, 0, "find", "k2", "--limit", "0", "--store", dir)
	timers(t, exitNotFound, "find", "k4", "--store", dir)
	for what, want := range map[string]string{"json": `"timers": 3,`, "text": "3 any-time delayed messages, the first until "} {
		assert.Contains(t, succeeds(t, "store", "inspect", "-o", what, dir), want)
	}
	_, said = timers(t, 1, "cancel", page.Pending[0].ID, "--store", dir)
	assert.Contains(t, said, "read-only")
	timers(t, 1, "list", "--store", filepath.Join(dir, "none"))
	assert.Equal(t, digest(t, dir), before, "the store changed")
	// A store of the real broker has the same.
	foreign := filepath.Join(t.TempDir(), "copy")
	succeeds(t, "store", "export", "--to", foreign, dir)
	before = digest(t, foreign)
	assert.Equal(t, waitingIn(t, foreign), waitingIn(t, dir))
	assert.Equal(t, digest(t, foreign), before, "the copy changed")
}

func TestTimers_StoreMarksWhatWaitsForADeletedTopic(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, at := serveForCommands(t, "--store", dir, smallLog)
	expect(t, 0, "", "topics create orders"+at)
	for _, delay := range []string{"--in 1h", "--in 70h", "--level 18"} {
		expect(t, 0, "", "send orders old --key old "+delay+at)
	}
	expect(t, 0, "", "topics delete orders --yes"+at)
	expect(t, 0, "", "topics create orders"+at)
	expect(t, 0, "", "send orders new --key new --in 1h"+at)
	s.stop(t)
	before := digest(t, dir)
	for line, want := range map[string]int{"list": 3, "find old": 3, "find new": 0} {
		out := output(t, "timers "+line+" --store "+dir)
		assert.True(t, strings.Count(out, "its topic was deleted") == want, "%s: want %d marks in %s", line, want, out)
	}
	assert.Equal(t, digest(t, dir), before, "the store changed")
}

// waitingIn are the topics, keys and instants of what waits in a stopped store.
func waitingIn(t *testing.T, dir string) (text string) {
	t.Helper()
	page := pendingPage(t, "list", "--store", dir)
	for _, p := range page.Pending {
		text += fmt.Sprintf("%s %s %d, ", p.Topic, p.Keys, p.DueMs)
	}
	return text
}

// digest is one of every file's name and content below a directory.
func digest(t *testing.T, dir string) string {
	t.Helper()
	h := crc32.NewIEEE()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		fmt.Fprintln(h, path, len(b))
		h.Write(b)
		return err
	})
	require.NoError(t, err)
	return fmt.Sprintf("%x", h.Sum(nil))
}
