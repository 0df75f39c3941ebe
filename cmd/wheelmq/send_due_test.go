package main

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestSend_PrintsTheBrokersDueTime(t *testing.T) {
	t.Parallel()
	s := startServer(t, "serve", "--free-ports", "--bind", "127.0.0.1", "--memory", "--test-api", "--virtual-clock")
	defer s.stop(t)
	var first struct{ DueMs int64 }
	if out := s.ask("send", "orders", "x", "--in=1s", "--json"); json.Unmarshal([]byte(out), &first) != nil {
		t.Fatal(out)
	}
	now := first.DueMs - 1000 // the clock stands still
	for flags, delayMs := range map[string]int64{
		"--in=90s": 90_000, "--level=3": 10_000, "--in=2s,--count=2": 2000,
		"-pWMQ_TIMER_KEY=k,-pWMQ_REPEAT=@every 1d": 86_400_000,
		"--tags=plain": 0, "--at=2001-01-01T00:00:00Z": 0,
	} {
		out := s.ask(append([]string{"send", "orders", "x"}, strings.Split(flags, ",")...)...)
		shown := strings.Contains(out, "due")
		if !strings.Contains(out, "SEND_OK") || shown != (delayMs > 0) || shown && !strings.Contains(out, instantText(now+delayMs)) {
			t.Errorf("%s: want a delay of %d ms from %s, got\n%s", flags, delayMs, instantText(now), out)
		}
	}
}
