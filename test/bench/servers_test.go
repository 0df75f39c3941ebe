package bench

import (
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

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
	reply := require.Value(http.Get("http://" + target.HTTPAddr + "/metrics"))(t)
	defer reply.Body.Close()
	text := require.Value(io.ReadAll(reply.Body))(t)
	for line := range strings.SplitSeq(string(text), "\n") {
		found, labels, _ := strings.Cut(name, "{")
		rest, ok := strings.CutPrefix(line, found+"{")
		if _, value, _ := strings.Cut(rest, "} "); ok && strings.Contains(rest, strings.TrimSuffix(labels, "}")) {
			return require.Value(strconv.ParseFloat(value, 64))(t)
		}
	}
	t.Fatalf("no metric %s", name)
	return 0
}

// flushed waits for what a server does behind a round, so that its cost is counted: the flush
// of the log and the index follow within half a second on either server.
func flushed() { time.Sleep(700 * time.Millisecond) }

const (
	hugePage = 2 << 20
	// Linux's advice. Other systems refuse it, and a refusal only leaves the memory colder.
	adviseHugePage, adviseCold = 14, 20
)

// warmed is the mapping of the last warmMemory.
var warmed []byte

// warmMemory touches and frees memory right before a round. In a virtual machine the first touch of a page that the
// host does not back costs up to 17 µs, more than all that any server does for a message.
//
// It takes huge pages, because the page cache wants large blocks. One small page of each stays until the next call,
// because a balloon gives whole free blocks back to the host within seconds.
func warmMemory(t *testing.T) { warmMiB(t, sized(768, 256)) }

// warmMiB is warmMemory for a round that writes more. Three quarters of the memory become large blocks.
func warmMiB(t *testing.T, mib int) {
	t.Helper()
	if warmed != nil {
		require.NoError(t, unix.Munmap(warmed))
	}
	size, page := envInt("WHEELMQ_BENCH_WARM_MIB", mib)<<20, os.Getpagesize()
	b, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	warmed = b
	require.NoError(t, err)
	_ = unix.Madvise(b, adviseHugePage)
	for at := 0; at < len(b); at += page {
		b[at] = 1
	}
	for block := range slices.Chunk(b, hugePage) {
		_ = unix.Madvise(block[page:], adviseCold) // splits the huge page
		require.NoError(t, unix.Madvise(block[page:], unix.MADV_DONTNEED))
	}
}
