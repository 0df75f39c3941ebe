package bench

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// filtered are the measured expressions; of a hundred messages each has a price of its own.
var filtered = []struct{ name, expression string }{
	{"a text, none matches", "region = 'us'"},
	{"a number and a list, 2 of 100 match", "price BETWEEN 90 AND 91 AND region IN ('eu', 'us')"},
	{"a missing property", "colour IS NOT NULL"},
}

// TestFilter prints server CPU µs per message that a pull by SQL92 looks at, on a broker that has
// not served a transaction: the real one spins from its first on.
func TestFilter(t *testing.T) {
	requireBench(t)
	servers := bothServers(t, map[string]string{"enablePropertyFilter": "true"})
	const topic = "Filtered"
	size := map[string]int{"ours": envInt("WHEELMQ_BENCH_MESSAGES", 400_000), "peer": envInt("WHEELMQ_BENCH_PEER_MESSAGES", 100_000)}
	for _, target := range servers {
		fillPriced(t, target, topic, size[target.Kind])
	}
	results := warmRounds(servers, len(filtered), func(target *peer.Target, i, _ int) sample {
		return filterRound(t, target, topic, filtered[i].expression, size[target.Kind])
	})
	fmt.Printf("\n| %d connections, SQL92 | ours µs | peer µs | peer/ours | ours msg/s | peer msg/s |\n|---|---|---|---|---|---|\n", conns)
	for i, row := range filtered {
		o, p := results[i][peer.Ours], results[i][peer.Real]
		fmt.Printf("| `%s`: %s | %s | %s | %s | %s | %s |\n", row.expression, row.name, micros(o), micros(p), ratio(p, o), rate(o), rate(p))
	}
}

// fillPriced stores total messages of 128 B in one queue per connection, with prices from 00 to 99
// in turn.
func fillPriced(t *testing.T, target *peer.Target, topic string, total int) {
	t.Helper()
	c := wire.Dial(t, target.BrokerAddr)
	defer c.Close()
	c.MustCreateTopic(t, topic, conns)
	properties := wire.Properties("UNIQ_KEY", someID, "TAGS", "TagA", "region", "eu", "price", "00", "WAIT", "true")
	flood(t, target, total, func(queue int) prepared {
		p := prepareSend(topic, queue, filler(128), properties)
		price := p.behind(`price\u0001`)
		p.patch = func(frame []byte, n int) { digits(frame[price:price+2], int64(n%100)) }
		return p
	})
	for i := range conns {
		c.Settle(t, topic, i, int64(total/conns))
	}
	flushed()
}

// filterRound pulls every queue to its end by an expression.
func filterRound(t *testing.T, target *peer.Target, topic, expression string, total int) sample {
	t.Helper()
	before, start := cpuTime(t, target.PIDs()), time.Now()
	together(t, conns, func(queue int) error { return passBy(target.BrokerAddr, topic, queue, expression, int64(total/conns)) })
	return sample{messages: total, wall: time.Since(start), cpu: cpuTime(t, target.PIDs()) - before}
}

// passBy pulls a queue by an expression until its end.
func passBy(addr, topic string, queue int, expression string, end int64) error {
	c, err := wire.Open(addr)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	p := wire.Pull{Group: "BenchFilter", Topic: topic, QueueID: queue, Subscription: expression, ExpressionType: "SQL92"}
	for p.Offset < end {
		got, err := c.Pull(ctx, p)
		if err != nil {
			return err
		}
		if got.Code != wire.Success && got.Code != wire.PullRetryImmediately || got.NextBeginOffset <= p.Offset {
			return fmt.Errorf("pull %s/%d at %d: %v", topic, queue, p.Offset, got.Frame)
		}
		p.Offset = got.NextBeginOffset
	}
	return nil
}
