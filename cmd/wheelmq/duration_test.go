package main

import (
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestFlagsAcceptDays(t *testing.T) {
	s, _ := serveInParallel(t, "--memory")
	namesrv, http := " --namesrv "+s.ready.NameServer, " --http "+s.ready.HTTP
	for _, line := range []string{
		"send orders x --in 1d" + namesrv,
		"tail orders --since 1d" + namesrv,
		"timers reschedule --yes --from +23h --to +1d1h --in 2d" + http,
		"timers reschedule --yes --from +47h --to +49h --by -1d" + http,
		"timers count --step 1d" + http,
		"timers histogram --to +7d --step 1d" + http,
		"timers cancel --yes --from +23h --to +25h" + http,
	} {
		var out strings.Builder
		require.Equal(t, run(strings.Fields(line), &out, &out), 0, "%s: %s", line, &out)
	}
}
