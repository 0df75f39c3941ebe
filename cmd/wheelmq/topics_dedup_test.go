package main

import "testing"

func TestTopicsCreate_SetsDedup(t *testing.T) {
	t.Parallel()
	s, at := serveForCommands(t, "--memory")
	defer s.stop(t)
	expect(t, 0, "", "topics create orders --dedup-window 1.5Hours --dedup-retries"+at)
	expect(t, 0, "", "topics create orders --type delay"+at)
	expect(t, 0, `"windowMs": 5400000, "retries": true`, "topics --json"+at)
	expect(t, 0, "", "topics create orders --dedup-retries=false"+at)
	expect(t, 0, `"windowMs": 5400000, "retries": false`, "topics --json"+at)
	expect(t, exitRefused, "from 1s to 7d", "topics create orders --dedup-window 8d"+at)
}
