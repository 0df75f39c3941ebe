package main

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
)

func TestTimers_NamesTheMissingFlag(t *testing.T) {
	t.Parallel()
	s := startServer(t, "serve", "--free-ports", "--bind", "127.0.0.1", "--memory", "--admin-token", "let-me-in")
	defer s.stop(t)
	_, said := timers(t, 1, "list", "--http", s.ready.HTTP)
	assert.Contains(t, said, "--access-key", "no credentials")
	_, said = timers(t, exitUnreachable, "list", "--http", s.ready.HTTP, "--tls")
	assert.Contains(t, said, "--tls-ca", "an untrusted certificate")
}
