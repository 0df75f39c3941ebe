package main

import (
	"strings"
	"testing"
)

func TestTimers_NamesTheMissingFlag(t *testing.T) {
	t.Parallel()
	s := startServer(t, "serve", "--free-ports", "--bind", "127.0.0.1", "--memory", "--admin-token", "let-me-in")
	defer s.stop(t)
	if _, said := timers(t, 1, "list", "--http", s.ready.HTTP); !strings.Contains(said, "--access-key") {
		t.Errorf("no credentials: %s", said)
	}
	if _, said := timers(t, exitUnreachable, "list", "--http", s.ready.HTTP, "--tls"); !strings.Contains(said, "--tls-ca") {
		t.Errorf("an untrusted certificate: %s", said)
	}
}
