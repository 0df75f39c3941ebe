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
	s, at := serveInParallel(t, "--memory", "--virtual-clock", "--test-api")
	onHTTP := " --http " + s.ready.HTTP
	output(t, "topics create orders"+at)
	output(t, "send orders first --level 1 --queue 7"+at)
	output(t, "send orders second --level 1"+at)
	output(t, "topics delete orders --yes"+at)
	var got struct {
		Total  int64
		Parked []struct{ ID, Topic, Reason string }
	}
	// Virtual time: nothing is due before its topic is gone, however slow the machine is.
	s.post(t, "/test/clock/advance?duration=1s", "")
	await.Until(t, "both are parked", func() bool {
		require.NoError(t, json.Unmarshal([]byte(output(t, "parked --json"+onHTTP)), &got), "parked")
		return got.Total >= 2
	})
	p := got.Parked[0]
	assert.True(t, p.Topic == "orders" && p.Reason != "", "got %+v", p)
	expect(t, exitRefused, "", "parked redrive "+got.Parked[0].ID+onHTTP) // without its topic
	// With fewer queues than it had: the one that the message was sent to is none of them.
	output(t, "topics create orders --queues 2"+at)
	output(t, "parked redrive "+got.Parked[0].ID+onHTTP)
	output(t, "parked drop "+got.Parked[1].ID+onHTTP)
	list := output(t, "parked list"+onHTTP)
	assert.True(t, strings.Contains(list, "in all") && !strings.Contains(list, "orders"), "parked afterwards: %s", list)
	tail := output(t, "tail orders"+at)
	assert.True(t, strings.HasSuffix(tail, "first\n"), "orders has %q", tail)
	expect(t, exitNotFound, "", "parked drop "+got.Parked[1].ID+onHTTP) // a second time
}
