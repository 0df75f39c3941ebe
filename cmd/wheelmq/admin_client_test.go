package main

import (
	"testing"
)

func TestTimers_NamesTheMissingFlag(t *testing.T) {
	s, _ := serveInParallel(t, "--memory", "--admin-token", "let-me-in")
	refuses(t, 1, "--access-key", "timers", "list", "--http", s.ready.HTTP)
	refuses(t, exitUnreachable, "--tls-ca", "timers", "list", "--http", s.ready.HTTP, "--tls")
}
