package main

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/await"
)

func TestCommands_OnSeveralBrokerGroups(t *testing.T) {
	a, at := serveInParallel(t, "--memory")
	join := func(settings ...string) *server {
		return startServer(t, append([]string{"broker", "--free-ports", "--bind", "127.0.0.1", "--store", t.TempDir(),
			"-n", a.ready.NameServer, "brokerIP1=127.0.0.1"}, settings...)...)
	}
	awaitOutput := func(line, want string) {
		await.Until(t, want, func() bool {
			_, output := execute(strings.Fields(line + at)...)
			return strings.Contains(output, want)
		})
	}
	expect(t, 0, "", "groups create billing"+at)
	defer join("brokerName=broker-b").stop(t)
	awaitOutput("cluster", "broker-b")
	expect(t, 0, "", "topics create orders -q 1"+at)
	awaitOutput("topics orders", "broker-a")
	awaitOutput("topics orders", "broker-b")
	expect(t, 0, "", "send orders hello --count 10"+at)

	// The group has committed on one broker, and the other does not know it.
	commit(t, a, "billing", "orders", 2)
	expect(t, exitOverLimit, "behind by 8 messages", "lag billing --limit 7"+at)
	expect(t, 0, "skips: 8", "offsets reset billing orders --to latest --yes"+at)
	expect(t, 0, "", "lag billing --limit 0"+at)

	defer join("brokerName=broker-c", "brokerRole=SLAVE", "brokerId=1").stop(t)
	const named = "broker-c is left out: it has no master"
	awaitOutput("topics", named)
	reset := "offsets reset billing orders --to latest "
	for line, code := range map[string]int{
		"lag": exitDown, "topics": exitDown, reset + "--dry-run": exitDown,
		"config set fileReservedTime=99 --broker broker-b": 0,
		"lag --limit 100": exitDown, "topics create orders": exitDown, "groups create billing": exitDown,
		reset + "--yes": exitDown, "config set fileReservedTime=99": exitDown,
	} {
		expect(t, code, named, line+at)
	}
}
