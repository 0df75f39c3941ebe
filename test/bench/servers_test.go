package bench

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// serverKinds returns ours and, unless WHEELMQ_BENCH_PEER=0, the real one.
func serverKinds() []string {
	if envInt("WHEELMQ_BENCH_PEER", 1) == 0 {
		return []string{peer.Ours}
	}
	return []string{peer.Ours, peer.Real}
}

// bothServers starts the serverKinds.
func bothServers(t *testing.T, conf map[string]string) (servers []*peer.Target) {
	t.Helper()
	for _, kind := range serverKinds() {
		servers = append(servers, peer.StartForBenchmark(t, kind, conf))
	}
	return servers
}

// metric is the value of one of our server's metrics, or the first of several; name may end with labels as
// they are written behind those that all of a broker's metrics have.
func metric(t *testing.T, target *peer.Target, name string) float64 {
	t.Helper()
	reply, err := http.Get("http://" + target.HTTPAddr + "/metrics")
	require.NoError(t, err)
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	require.NoError(t, err)
	for line := range strings.SplitSeq(string(text), "\n") {
		found, labels, _ := strings.Cut(name, "{")
		rest, ok := strings.CutPrefix(line, found+"{")
		if _, value, _ := strings.Cut(rest, "} "); ok && strings.Contains(rest, strings.TrimSuffix(labels, "}")) {
			n, err := strconv.ParseFloat(value, 64)
			require.NoError(t, err)
			return n
		}
	}
	t.Fatalf("no metric %s", name)
	return 0
}

// flushed waits for what a server does behind a round, so that its cost is counted: the flush
// of the log and the index follow within half a second on either server.
func flushed() { time.Sleep(700 * time.Millisecond) }
