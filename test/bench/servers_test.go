package bench

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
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

// createTopics makes topics with a queue for each connection.
func createTopics(t *testing.T, target *peer.Target, topics ...string) {
	for _, topic := range topics {
		subjectOf(target).createTopic(t, topic, conns)
	}
}

// awaitStored waits until each queue holds its share of the messages.
func awaitStored(t *testing.T, c *wire.Conn, topic string, total int, pause time.Duration) {
	for queue := range conns {
		for c.MaxOffset(t, topic, queue) < int64(total/conns) {
			time.Sleep(pause)
		}
	}
}

// warmRounds measures each load on each server in turn, and returns the best samples of each load by the server's kind.
// The first round warms the servers up and is not counted.
func warmRounds(servers []*peer.Target, loads int, measure func(target *peer.Target, load, round int) sample) []map[string]sample {
	results := lists.Of(loads, func(int) map[string]sample { return make(map[string]sample) })
	for round := range rounds + 1 {
		for load, kept := range results {
			for _, target := range servers {
				s := measure(target, load, round)
				if round == 1 || (round > 1 && s.perMessage() < kept[target.Kind].perMessage()) {
					kept[target.Kind] = s
				}
			}
		}
	}
	return results
}

// metric is the value of one of our server's metrics, or the first of several; name may end with labels as
// they are written behind those that all of a broker's metrics have.
func metric(t *testing.T, target *peer.Target, name string) float64 {
	t.Helper()
	name, labels, _ := strings.Cut(strings.TrimSuffix(name, "}"), "{")
	value, found := peer.Metric(t, target.HTTPAddr, name, labels)
	require.True(t, found, "no metric %s{%s}", name, labels)
	return value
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
