package main

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// timers runs a timers command against a server.
func timers(t *testing.T, code int, words ...string) (stdout, stderr string) {
	t.Helper()
	return exits(t, code, append([]string{"timers"}, words...)...)
}

func pendingPage(t *testing.T, words ...string) (page control.PendingPage) {
	out, _ := timers(t, 0, append(words, "--json")...)
	require.NoError(t, json.Unmarshal([]byte(out), &page))
	return page
}

func TestTimers(t *testing.T) {
	t.Parallel()
	const token = "let-me-in"
	s := keepServing(t, "--memory", "--test-api", "--test-token", token)
	for _, body := range []string{
		`{"topic":"orders","text":"a","keys":"ka","properties":{"TIMER_DELAY_SEC":"3600"}}`,
		`{"topic":"bills","text":"b","keys":"kb","properties":{"TIMER_DELAY_SEC":"7200"}}`,
		`{"topic":"bills","text":"l","delayLevel":18}`,
	} {
		request, err := http.NewRequestWithContext(t.Context(), "POST", "http://"+s.ready.HTTP+"/test/messages", strings.NewReader(body))
		require.NoError(t, err)
		request.Header.Set("Authorization", "Bearer "+token)
		reply := must(http.DefaultClient.Do(request))(t)
		require.NoError(t, reply.Body.Close())
		require.Equal(t, reply.StatusCode, http.StatusCreated)
	}
	with := []string{"--http", s.ready.HTTP, "--token", token}
	ask := func(code int, words ...string) string {
		out, _ := timers(t, code, append(words, with...)...)
		return out
	}
	page := pendingPage(t, append([]string{"list"}, with...)...)
	require.Equal(t, page.Total, 3)
	a, level := page.Pending[0].ID, page.Pending[1].ID
	if page.Pending[1].Level == 0 {
		level = page.Pending[2].ID
	}
	if out := ask(0, "list", "--topic", "orders"); !strings.Contains(out, a) || strings.Contains(out, level) {
		t.Errorf("list: %s", out)
	}
	if out := ask(0, "count"); !strings.Contains(out, "bills") || !strings.Contains(out, "in all") {
		t.Errorf("count: %s", out)
	}
	ask(0, "count", "--step", "24h")
	moved := strings.TrimSpace(ask(0, "reschedule", a, "--in", "3h"))
	assert.Contains(t, ask(0, "find", "ka"), moved, "find")
	ask(exitNotFound, "cancel", a)
	ask(0, "fire", level)
	ask(1, "reschedule", moved)
	ask(exitRefused, "reschedule", moved, "--in", "876000h")
	ask(0, "cancel", moved)
	ask(exitNotFound, "find", "ka")
	ask(0, "parked", "list")
	ask(exitNotFound, "parked", "drop", "0")
	_, said := timers(t, 1, "list", "--http", s.ready.HTTP, "--token", "wrong")
	assert.Contains(t, said, "token", "a wrong token")
}

func TestTimers_OfAnyServer(t *testing.T) {
	s, _ := serveInParallel(t, "--memory", "--set", "sharePorts=false")
	out, _ := timers(t, 0, "list", "--http", s.ready.HTTP)
	assert.Contains(t, out, "in all", "list")
	_, said := timers(t, exitUnreachable, "list", "--http", s.ready.Broker)
	assert.Contains(t, said, "HTTP port", "another port")
}

// Scripts tell a delivered message from an unknown one by the exit code.
func TestTimers_CancelOfADeliveredMessageIsTooLate(t *testing.T) {
	s, _ := serveInParallel(t, "--memory", "--test-api", "--virtual-clock")
	s.post(t, "/test/messages", `{"topic":"bills","text":"l","delayLevel":1}`)
	page := pendingPage(t, "list", "--http", s.ready.HTTP)
	require.Equal(t, page.Total, 1)
	s.post(t, "/test/clock/advance?duration=2s", "")
	timers(t, 4, "cancel", page.Pending[0].ID, "--http", s.ready.HTTP)
}

// The operators' token admits to nothing else.
func TestTimers_WithAToken(t *testing.T) {
	s, _ := serveInParallel(t, "--memory", "--admin-token", "let-me-in")
	timers(t, 0, "list", "--http", s.ready.HTTP, "--token", "let-me-in")
	for _, words := range [][]string{{}, {"--token", "wrong"}} {
		_, said := timers(t, 1, append([]string{"list", "--http", s.ready.HTTP}, words...)...)
		assert.Contains(t, said, "token", words)
	}
	reply, err := http.Get("http://" + s.ready.HTTP + "/test/")
	require.NoError(t, err)
	require.NoError(t, reply.Body.Close())
	require.Equal(t, reply.StatusCode, http.StatusNotFound)
}

func TestTimersCount_AnUnreadableMessageHasNoDate(t *testing.T) {
	assert.Equal(t, countLabel(control.PendingCount{Messages: 1}, false), "(unreadable)", "its topic")
}
