package node_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/freeport"
	"github.com/wheelmq/wheelmq/internal/node"
	"github.com/wheelmq/wheelmq/internal/require"
)

// probing asks the HTTP port for its state when something is logged for the first time.
type probing struct {
	addr string
	seen atomic.Pointer[string] // the first answers
}

func (p *probing) Levels() []logrus.Level { return logrus.AllLevels }

func (p *probing) Fire(*logrus.Entry) error {
	if p.seen.Load() != nil {
		return nil
	}
	var all string
	for _, path := range []string{"/health", "/ready", "/live"} {
		status, body := ask(p.addr, path)
		all += fmt.Sprintln(path, status, body)
	}
	p.seen.Store(&all)
	return nil
}

func ask(addr, path string) (status int, body string) {
	reply, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get("http://" + addr + path)
	if err != nil {
		return 0, err.Error()
	}
	defer reply.Body.Close()
	b, err := io.ReadAll(reply.Body)
	if err != nil {
		return 0, err.Error()
	}
	return reply.StatusCode, string(b)
}

// TestStart_TellsThatItStarts: a server whose recovery takes long is alive and not ready.
func TestStart_TellsThatItStarts(t *testing.T) {
	port, err := freeport.Take(1)
	require.NoError(t, err)
	addr := freeport.Address(port)
	cfg := config.Default()
	cfg.ListenPort, cfg.NamesrvListenPort, cfg.BindAddress, cfg.StorePathRootDir = 0, 0, "127.0.0.1", t.TempDir()
	cfg.HTTPPort = port
	log, hook := logrus.New(), &probing{addr: addr}
	log.SetOutput(io.Discard)
	log.AddHook(hook)
	i, err := node.Start(t.Context(), node.Config{Config: cfg, Log: log})
	require.NoError(t, err)
	status, body := ask(addr, "/ready")
	assert.Equal(t, status, http.StatusOK, "started, and yet not ready: %s", body)
	require.NoError(t, i.Close(context.Background()))
	seen := hook.seen.Load()
	if seen == nil {
		t.Fatal("nothing is logged while it starts")
	}
	for _, want := range []string{"/health 503", "/ready 503", "starting: reading ", "/live 200"} {
		assert.Contains(t, *seen, want, "while it starts the answers")
	}
}
