package bench

import (
	"fmt"
	"math"
	"sort"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// level3 is how long a message of delay level 3 waits by default.
const level3 = 10 * time.Second

// TestDelayBurst prints how fast a backlog of delay-level messages is delivered: they are
// stored, the whole server is stopped by SIGSTOP until all are past due, and goes on. What it
// did then is read from the copies: the store stamps each with the instant at which it was
// delivered.
func TestDelayBurst(t *testing.T) {
	requireBench(t)
	total := envInt("WHEELMQ_BENCH_BURST", 100_000)
	servers := bothServers(t, nil)
	results := warmRounds(servers, 1, func(target *peer.Target, _, round int) sample {
		return burst(t, target, fmt.Sprintf("DelayBurst_%d", round), total)
	})[0]
	fmt.Printf("\n| %d level-3 messages past due at once | msg/s | CPU µs/msg |\n|---|---|---|\n", total)
	for _, target := range servers {
		s := results[target.Kind]
		fmt.Printf("| %s | %.0f | %.2f |\n", target.Kind, s.rate(), s.perMessage())
	}
	fmt.Printf("CPU peer/ours: %s\n", ratio(results[peer.Real], results[peer.Ours]))
}

func burst(t *testing.T, target *peer.Target, topic string, total int) sample {
	t.Helper()
	c := wire.Dial(t, target.BrokerAddr)
	defer c.Close()
	c.MustCreateTopic(t, topic, conns)
	flood(t, target, total, func(queue int) prepared {
		return prepareSend(topic, queue, filler(128), wire.Properties("UNIQ_KEY", someID, "WAIT", "true", "DELAY", "3"))
	})
	// The broker is the first; a name server delivers nothing.
	pid := target.PIDs()[0]
	require.NoError(t, peer.Freeze(pid))
	time.Sleep(level3 + time.Second)
	warmMemory(t)
	before, resumed := cpuTime(t, target.PIDs()), time.Now().UnixMilli()
	require.NoError(t, syscall.Kill(pid, syscall.SIGCONT))
	perQueue := int64(total / conns)
	awaitStored(t, c, topic, total, time.Millisecond)
	flushed()
	cpu := cpuTime(t, target.PIDs()) - before
	delivered, first, last := 0, int64(math.MaxInt64), int64(0)
	for i := range conns {
		// On a slow machine the first ones became due while the last ones were sent.
		from := sort.Search(int(perQueue), func(offset int) bool { return storedAt(t, c, topic, i, int64(offset)) >= resumed })
		if from == int(perQueue) {
			continue
		}
		delivered += int(perQueue) - from
		first = min(first, storedAt(t, c, topic, i, int64(from)))
		last = max(last, storedAt(t, c, topic, i, perQueue-1))
	}
	require.NotEqual(t, delivered, 0, "%s: everything was delivered before the stop: the machine is too slow", target.Kind)
	// Stamps are whole milliseconds.
	return sample{messages: delivered, wall: time.Duration(last-first+1) * time.Millisecond, cpu: cpu}
}

// storedAt is when the message at an offset was stored, ms.
func storedAt(t *testing.T, c *wire.Conn, topic string, queue int, offset int64) int64 {
	t.Helper()
	got := c.MustPull(t, wire.Pull{Group: "BenchReader", Topic: topic, QueueID: queue, Offset: offset, MaxMsgNums: 1})
	require.NotEqual(t, len(got.Messages), 0, "nothing at %d of %s/%d: %v", offset, topic, queue, got.Frame)
	return got.Messages[0].StoreTimestamp
}
