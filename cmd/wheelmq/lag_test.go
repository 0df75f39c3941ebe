package main

import (
	"bufio"
	"encoding/json"
	"io"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// A look that fails is told, and the next one is taken.
func TestLagWatch_GoesOnAfterARestart(t *testing.T) {
	t.Parallel()
	port := freePort(t)
	args := free("--namesrv-port", port, "--store", t.TempDir())
	s := startServer(t, args...)
	cmd := commandLine(t, "lag", "--watch=100ms", "--json", "--namesrv", "127.0.0.1:"+port)
	out := must(cmd.StdoutPipe())(t)
	stderr := must(cmd.StderrPipe())(t)
	require.NoError(t, cmd.Start())
	told := bufio.NewScanner(stderr)
	var last atomic.Int64
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for looks := json.NewDecoder(out); ; {
			var one lagSample
			if looks.Decode(&one) != nil {
				return
			}
			last.Store(one.AtMs)
		}
	}()
	await.Until(t, "a look", func() bool { return last.Load() > 0 })
	s.stop(t)
	require.True(t, told.Scan(), "the output has ended")
	require.True(t, strings.HasPrefix(told.Text(), "wheelmq: "), "told %q", told.Text())
	go func() { _, _ = io.Copy(io.Discard, stderr) }()
	again := startServer(t, args...)
	started := clock.Real{}.NowMillis()
	await.Until(t, "a look after the restart", func() bool { return last.Load() >= started })
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	<-ended
	assert.NoError(t, cmd.Wait(), "ended with")
	again.stop(t)
}
