package bench

import (
	"bufio"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// TestSendLimit prints how long the sends of one client take beside another that floods a topic, without and with a limit.
func TestSendLimit(t *testing.T) {
	requireBench(t)
	target := peer.StartForBenchmark(t, peer.Ours, nil)
	defer target.Stop()
	c := wire.Dial(t, target.BrokerAddr)
	c.MustCreateTopic(t, "Quiet", 1)
	c.MustCreateTopic(t, "Open", 1)
	c.CreateTopic(t, wire.Topic{Name: "Limited", Read: 1, Write: 1, Perm: wire.ReadWrite, Attributes: "+max.send.tps=1000"})
	c.Close()
	fmt.Print("\n| flooded topic | sends in flight | stored a second | refused a second | other client p50 µs | p99 µs |\n|---|---|---|---|---|---|\n")
	for range sized(3, 1) {
		for _, f := range []flood{{topic: "Open"}, {topic: "Open", inFlight: 1000}, {topic: "Limited", inFlight: 1000}, {topic: "Limited", inFlight: 20_000}} {
			stop := f.start(t, target.BrokerAddr)
			time.Sleep(2 * time.Second)
			stored, refused, start := f.stored.Load(), f.refused.Load(), time.Now()
			took := timeSends(t, target.BrokerAddr, sized(5000, 2000))
			seconds := time.Since(start).Seconds()
			fmt.Printf("| %s | %d | %.0f | %.0f | %d | %d |\n", f.topic, f.inFlight, float64(f.stored.Load()-stored)/seconds,
				float64(f.refused.Load()-refused)/seconds, percentile(took, 50), percentile(took, 99))
			stop()
		}
	}
}

// A flood sends again as soon as it has an answer.
type flood struct {
	topic           string
	inFlight        int
	stored, refused *atomic.Int64
}

func (f *flood) start(t *testing.T, addr string) (stop func()) {
	f.stored, f.refused = new(atomic.Int64), new(atomic.Int64)
	nc, err := net.Dial("tcp", addr)
	require.NoError(t, err)
	var running sync.WaitGroup
	running.Go(func() {
		request, replies := sendLoad{size: 1024, batch: 1}.request(f.topic, 0), replyCounter{r: nc, buf: make([]byte, 256<<10)}
		var out []byte
		for room := f.inFlight; ; {
			for out = out[:0]; room > 0; room-- {
				out = request.number(out, room)
			}
			_, unwritten := nc.Write(out)
			n, refused, unread := replies.next()
			if unwritten != nil || unread != nil {
				return // stopped
			}
			f.stored.Add(int64(n - refused))
			f.refused.Add(int64(refused))
			room = n
		}
	})
	return func() {
		nc.Close()
		running.Wait()
	}
}

// timeSends sends a message every millisecond and returns how long each answer took.
func timeSends(t *testing.T, addr string, total int) []time.Duration {
	nc, err := net.Dial("tcp", addr)
	require.NoError(t, err)
	defer nc.Close()
	in, request := bufio.NewReader(nc), sendLoad{size: 128, batch: 1}.request("Quiet", 0)
	took := make([]time.Duration, total)
	for i := range took {
		time.Sleep(time.Millisecond)
		start := time.Now()
		_, err := nc.Write(request.number(nil, i))
		require.NoError(t, err)
		_, _, err = nextReply(in)
		require.NoError(t, err)
		took[i] = time.Since(start)
	}
	return took
}
