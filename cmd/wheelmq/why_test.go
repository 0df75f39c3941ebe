package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// ask runs a client command against the server.
func (s *server) ask(args ...string) string {
	_, out := execute(append(args, "-n", s.ready.NameServer, "--timeout", await.Patience.String())...)
	return out
}

// missDueTime sends a level message and a timer message and keeps the server down until both are due.
func missDueTime(t *testing.T, seconds int) (restarted *server, ids []string) {
	delay := time.Duration(seconds) * time.Second
	serve := onLoopback("serve", "--store", t.TempDir(), fmt.Sprintf("messageDelayLevel=%ds", seconds))
	s := startServer(t, serve...)
	begin := time.Now()
	for _, flag := range []string{"--level=1", "--in=" + delay.String()} {
		var sent struct{ MsgID string }
		out := s.ask("send", "orders", "x", flag, "--json")
		require.NoError(t, json.Unmarshal([]byte(out), &sent), out)
		ids = append(ids, sent.MsgID)
	}
	s.stop(t)
	stopped := time.Now()
	if stopped.Sub(begin) >= delay {
		return missDueTime(t, 2*seconds) // the machine is slow: they may have been delivered on time
	}
	await.Until(t, "the messages are due", func() bool { return time.Since(stopped) > delay })
	return startServer(t, serve...), ids
}

func TestWhy_NamesTheRestartThatMadeAMessageLate(t *testing.T) {
	t.Parallel()
	s, ids := missDueTime(t, 1)
	for _, id := range ids {
		var out string
		await.Until(t, "the message is delivered", func() bool {
			out = s.ask("why", id)
			return strings.Contains(out, "delivered:")
		})
		t.Log(out)
		for _, want := range []string{" late (due ", "waiting for its due time", "overdue until the broker started"} {
			assert.Contains(t, out, want)
		}
	}
}

func TestWhy_AsksTheBrokerWhetherATimerWaits(t *testing.T) {
	l, _ := newOrdersLab(t)
	dueMs := time.Now().Add(time.Hour).UnixMilli()
	at, later := fmt.Sprint("-p TIMER_DELIVER_MS=", dueMs), fmt.Sprint("-p TIMER_DELIVER_MS=", dueMs+60_000)
	for _, c := range []struct{ first, second, want string }{
		{"--in 1h -p WMQ_TIMER_KEY=a", "--in 5h -p WMQ_TIMER_KEY=a", "cancelled: was replaced or cancelled"},
		{"--in 70h -p WMQ_TIMER_KEY=b", "-p WMQ_TIMER_KEY=b -p WMQ_TIMER_CANCEL=true", "cancelled: was replaced or cancelled"},
		{at, at + " -p TIMER_DEL_UNIQKEY={id}", "cancelled: was cancelled"},
		{at, later + " -p TIMER_DEL_UNIQKEY={id}", "timer: due"},
	} {
		id := printed[admin.Sent](l, "send orders x "+c.first).MsgID
		l.expect(0, "timer: due", "why "+id)
		l.expect(0, "", "send orders x "+strings.ReplaceAll(c.second, "{id}", id))
		l.expect(0, c.want, "why "+id)
	}
}
