package main

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestTimers_NamesTheMissingFlag(t *testing.T) {
	s, _ := serveInParallel(t, "--memory", "--admin-token", "let-me-in")
	_, said := timers(t, 1, "list", "--http", s.ready.HTTP)
	assert.Contains(t, said, "--access-key", "no credentials")
	_, said = timers(t, exitUnreachable, "list", "--http", s.ready.HTTP, "--tls")
	assert.Contains(t, said, "--tls-ca", "an untrusted certificate")
}
