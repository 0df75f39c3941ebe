package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// succeeds runs a command and returns what it prints.
func succeeds(t *testing.T, words ...string) string {
	t.Helper()
	out, _ := exits(t, 0, words...)
	return out
}

func TestParked_DrivenAgainOnceTheTopicIsBack(t *testing.T) {
	s, _ := serveInParallel(t, "--memory", "--virtual-clock", "--test-api")
	ns, onHTTP := []string{"--namesrv", s.ready.NameServer, "--timeout", await.Patience.String()}, []string{"--http", s.ready.HTTP}
	ask := func(with []string, words ...string) string { return succeeds(t, append(words, with...)...) }
	ask(ns, "topics", "create", "orders")
	ask(ns, "send", "orders", "first", "--level", "1", "--queue", "7")
	ask(ns, "send", "orders", "second", "--level", "1")
	ask(ns, "topics", "delete", "orders", "--yes")
	var got struct {
		Total  int64
		Parked []struct{ ID, Topic, Reason string }
	}
	// Virtual time: nothing is due before its topic is gone, however slow the machine is.
	s.post(t, "/test/clock/advance?duration=1s", "")
	await.Until(t, "both are parked", func() bool {
		require.NoError(t, json.Unmarshal([]byte(ask(onHTTP, "parked", "--json")), &got), "parked")
		return got.Total >= 2
	})
	p := got.Parked[0]
	assert.True(t, p.Topic == "orders" && p.Reason != "", "got %+v", p)
	exits(t, exitRefused, append([]string{"parked", "redrive", got.Parked[0].ID}, onHTTP...)...) // without its topic
	// With fewer queues than it had: the one that the message was sent to is none of them.
	ask(ns, "topics", "create", "orders", "--queues", "2")
	ask(onHTTP, "parked", "redrive", got.Parked[0].ID)
	ask(onHTTP, "parked", "drop", got.Parked[1].ID)
	list := ask(onHTTP, "parked", "list")
	assert.True(t, strings.Contains(list, "in all") && !strings.Contains(list, "orders"), "parked afterwards: %s", list)
	tail := ask(ns, "tail", "orders")
	assert.True(t, strings.HasSuffix(tail, "first\n"), "orders has %q", tail)
	exits(t, exitNotFound, append([]string{"parked", "drop", got.Parked[1].ID}, onHTTP...)...) // a second time
}
