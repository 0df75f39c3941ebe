package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestSeries_ShowsItsNextRuns(t *testing.T) {
	s, _ := serveInParallel(t, "--memory")
	send := func(key string, properties ...string) string {
		return s.ask(append([]string{"send", "orders", "x", "-pWMQ_TIMER_KEY=" + key}, properties...)...)
	}
	const first, later = "2090-01-27T01:00:00.000Z", "2090-02-24T01:00:00.000Z 2090-03-31T01:00:00.000Z"
	const rule = "-pWMQ_REPEAT=TZ=GMT+8 0 0 9 ? * 6L 2090"
	for want, got := range map[string]string{
		first + " " + later + "\n":            send("a", rule),
		" 2090-02-24T01:00:00.000Z\n":         send("b", rule, "-pWMQ_REPEAT_UNTIL=2090/03/31 08:59"),
		"2090-03-31 00:00:00 +08:00 GMT+8":    send("b", rule, "-pWMQ_REPEAT_UNTIL=20900331"),
		"Quartz would run this line on other": send("c", "-pWMQ_REPEAT=0 0 9 ? * 2"),
		"runs in UTC":                         send("c", "-pWMQ_REPEAT=0 0 9 ? * MON"),
	} {
		assert.Contains(t, got, want)
	}
	if out, _ := timers(t, 0, "named", "--prefix=a", "--http", s.ready.HTTP); !strings.Contains(out, first) || !strings.Contains(out, later) {
		t.Errorf("the list lacks the next runs: %s", out)
	}
	out, _ := timers(t, 0, "named", "--prefix=b", "--json", "--http", s.ready.HTTP)
	assert.Contains(t, out, "2090-02-24T01:00:00Z")
	assert.False(t, strings.Contains(out, "2090-03-31T01"), "want two runs in %s", out)
}

func TestTimersNamed(t *testing.T) {
	s, _ := serveInParallel(t, "--memory")
	const key = "report\x1b[2J"
	var said bytes.Buffer
	send := []string{"send", "orders", "x", "-n", s.ready.NameServer, "-p", "WMQ_TIMER_KEY=" + key, "-p", "WMQ_REPEAT=@every 9h"}
	require.Equal(t, run(send, &said, &said), 0, said.String())
	for _, step := range []struct {
		words, want string
		code        int
	}{
		{"--recurring", "@every 9h", 0},
		{"pause orders KEY", "paused", 0},
		{"change orders KEY --repeat @yearly --times 5 --until=", "0 of 5", 0},
		{"change orders KEY", "nothing to change", exitRefused},
		{"resume orders KEY --json", "-01-01T00:00:00Z", 0},
		{"end orders KEY", "has ended", 0},
		{"end orders KEY", "no such message", exitNotFound},
	} {
		words := strings.Fields("named " + strings.Replace(step.words, "KEY", key, 1) + " --http " + s.ready.HTTP)
		if out, errs := timers(t, step.code, words...); !strings.Contains(out+errs, step.want) || strings.Contains(out+errs, "\x1b") {
			t.Errorf("%s: got %q, want %q", step.words, out+errs, step.want)
		}
	}
}
