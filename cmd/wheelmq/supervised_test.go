package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
)

func readNotice(t *testing.T, path string) (n readyNotice) {
	t.Helper()
	content := require.Value(os.ReadFile(path))(t)
	require.NoError(t, json.Unmarshal(content, &n), "%s", content)
	return n
}

func TestReadyFile_HoldsTheAddressesWhileTheServerRuns(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "ready.json")
	require.NoError(t, os.WriteFile(path, []byte("of an earlier process"), 0o600))
	s := startServer(t, "serve", "--free-ports", "--bind", "127.0.0.1", "--memory", "--ready-file", path)
	want := readyNotice{NameServer: s.ready.NameServer, Broker: s.ready.Broker, HTTP: s.ready.HTTP, PID: s.cmd.Process.Pid, Version: "dev"}
	want.GRPC = s.ready.GRPC
	if got := readNotice(t, path); got != want || got.NameServer == "" || got.Broker == "" || got.HTTP == "" {
		t.Errorf("the file says %+v, want %+v", got, want)
	}
	s.stop(t)
	left, err := filepath.Glob(filepath.Dir(path) + "/*")
	assert.True(t, err == nil && len(left) <= 0, "left behind: %v, %v", left, err)
}

func TestReadyFile_OfAServerThatDoesNotStart(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "ready.json")
	require.NoError(t, os.WriteFile(path, []byte("of an earlier process"), 0o600))
	assert.Error(t, commandLine(t, free("--memory", "--ready-file", path, "--set", "messageDelayLevel=never")...).Run(), "it started")
	assert.ErrorIs(t, rig.Err(os.Stat(path)), os.ErrNotExist, "the file of an earlier process")
}

func TestExitWithStdin(t *testing.T) {
	t.Parallel()
	in, out, err := os.Pipe()
	require.NoError(t, err)
	defer in.Close()
	s := startServerWith(t, in, free("--memory", "--exit-with-stdin")...)
	require.NoError(t, out.Close())
	var rest string
	for s.lines.Scan() {
		rest += s.lines.Text() + "\n"
	}
	assert.NoError(t, s.cmd.Wait(), "the exit was not clean")
	assert.Contains(t, rest, "stopping")
	assert.Contains(t, rest, "stdin was closed")
}

// As after a kill of the process that started it, which was to read the log.
func TestExitWithStdin_ClosesTheStoreWhenNobodyReadsTheLog(t *testing.T) {
	t.Parallel()
	dir, notice := t.TempDir(), filepath.Join(t.TempDir(), "ready.json")
	cmd := commandLine(t, free("--store", dir, "--ready-file", notice, "--exit-with-stdin")...)
	in, stdin, err := os.Pipe()
	require.NoError(t, err)
	log, out, err := os.Pipe()
	require.NoError(t, err)
	cmd.Stdin, cmd.Stderr = in, out
	require.NoError(t, errors.Join(cmd.Start(), in.Close(), out.Close()))
	await.Until(t, "it is ready", func() bool { return rig.Err(os.Stat(notice)) == nil })
	assert.NoError(t, errors.Join(log.Close(), stdin.Close(), cmd.Wait()), "the exit was not clean")
	for _, file := range []string{notice, filepath.Join(dir, "abort")} {
		assert.ErrorIs(t, rig.Err(os.Stat(file)), os.ErrNotExist, file)
	}
}

func TestMemory_WritesNothing(t *testing.T) {
	t.Parallel()
	s := startServer(t, free("--memory")...)
	warned := false
	for _, e := range s.log {
		warned = warned || e.Level == "warning" && strings.Contains(e.Msg, "IN MEMORY")
	}
	assert.True(t, warned, "no warning among %+v", s.log)
	s.stop(t)
	left, err := filepath.Glob(s.cmd.Dir + "/*")
	assert.True(t, err == nil && len(left) <= 0, "left behind: %v, %v", left, err)
}

func TestSystemd_IsNotifiedOfStartAndStop(t *testing.T) {
	socket := fmt.Sprintf("%s/wheelmq-%d.notify", os.TempDir(), os.Getpid()) // t.TempDir can be too long for a socket
	manager := require.Value(net.ListenPacket("unixgram", socket))(t)
	defer os.Remove(socket)
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	startServer(t, free("--memory")...).stop(t)
	defer time.AfterFunc(await.Patience, func() { manager.Close() }).Stop()
	for _, want := range []string{"READY=1\nSTATUS=boot success", "STOPPING=1"} {
		state := make([]byte, 256)
		n, _, err := manager.ReadFrom(state)
		require.True(t, strings.HasPrefix(string(state), want), "got %q, %v, want %q", state[:n], err, want)
	}
}

func TestAwaitConfig(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "broker.conf")
	write := func(content string) {
		assert.NoError(t, os.WriteFile(file, []byte(content), 0o600))
	}
	s := superviseFlags{configWait: time.Millisecond}
	write("advertise=localhost:2")
	for name, want := range map[string]string{"": "without --config", file + "x": "no such file", file: "final newline"} {
		assert.ErrorContains(t, s.awaitConfig(name), want, "%q", name)
	}
	s.configWait = await.Patience
	time.AfterFunc(20*time.Millisecond, func() { write("advertise=localhost:20911\n") })
	assert.NoError(t, s.awaitConfig(file))
}
