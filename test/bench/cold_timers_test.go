package bench

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

const (
	coldTopic    = "Cold"
	witnessTopic = "Witness"
	// coldShare is the number of messages of which one is a timer.
	coldShare = 10
	// coldInFlight bounds the sends that await their response.
	coldInFlight = 256
)

// A coldClient sends timers among plain messages, and notes when they reach a waiting consumer.
type coldClient struct {
	subject
	producer, consumer *multiplexer
	inFlight           chan struct{}
	body               []byte
	arrived            func(topic string, due time.Time, late time.Duration)
}

func newColdClient(t *testing.T, target *peer.Target, arrived func(topic string, due time.Time, late time.Duration)) *coldClient {
	c := &coldClient{subject: subjectOf(target), inFlight: make(chan struct{}, coldInFlight), body: make([]byte, steadyBody), arrived: arrived}
	for _, topic := range []string{coldTopic, witnessTopic, backlogTopics[0]} {
		c.createTopic(t, topic, conns)
	}
	c.connect(t)
	return c
}

// connect continues consuming where the last connection has ended.
func (c *coldClient) connect(t *testing.T) {
	c.producer, c.consumer = dialMultiplexer(t, c.subject), dialMultiplexer(t, c.subject)
	for _, topic := range []string{coldTopic, witnessTopic} {
		for queue := range conns {
			place := fmt.Sprint(topic, queue)
			if c.offsets[place] == nil {
				c.offsets[place] = new(int)
			}
			c.consumer.follow(topic, topic, queue, c.offsets[place], func(record []byte) {
				due := time.UnixMilli(int64(binary.BigEndian.Uint64(record[bodyAt:])))
				c.arrived(topic, due, time.Since(due))
			})
		}
	}
}

// disconnect waits for the responses to all sends.
func (c *coldClient) disconnect(t *testing.T) {
	await.Until(t, "the responses", func() bool { return len(c.inFlight) == 0 || t.Failed() })
	c.producer.close()
	c.consumer.close()
}

// send sends a timer, or a plain message if due is zero.
func (c *coldClient) send(t *testing.T, topic string, due time.Time) {
	delay := ""
	if !due.IsZero() {
		binary.BigEndian.PutUint64(c.body, uint64(due.UnixMilli()))
		delay = fmt.Sprintf(`TIMER_DELIVER_MS\u0001%d\u0002`, due.UnixMilli())
	}
	c.request(t, topic, delay, func([]byte) {})
}

// request sends c.body with further properties, and passes the header of the response to answered.
func (c *coldClient) request(t *testing.T, topic, properties string, answered func(header []byte)) {
	select {
	case c.inFlight <- struct{}{}:
	case <-time.After(steadyPatience):
		t.Fatalf("%s does not respond", c.kind)
	}
	c.producer.request(wire.SendMessageV2, sendFields(topic, rand.IntN(conns), properties), c.body, func(header, _ []byte) {
		answered(header)
		<-c.inFlight
	})
}

// TestColdTimers measures the lateness of timers whose records have left the page cache. Time is compressed: a small machine with
// 640 MiB receives 100,000 timers among 900,000 plain messages of 1 KiB, and 15 s later the timers begin to be due. Meanwhile a
// witness topic has ten timers a second with a delay of one second. The control has enough memory for the whole log.
func TestColdTimers(t *testing.T) {
	requireBench(t)
	var rows []row
	for _, w := range []struct {
		name   string
		memory int64
		span   time.Duration
	}{
		{"5,000 cached timers a second", 8 << 30, 20 * time.Second},
		{"5,000 cold timers a second", 640 << 20, 20 * time.Second},
		{"100,000 cold timers at one instant", 640 << 20, 0},
	} {
		if !selected(t, w.name) {
			continue
		}
		late, witness := row{work: w.name + ": lateness, p99", unit: "ms"}, row{work: w.name + ": another topic's, p99", unit: "ms"}
		read := row{work: w.name + ": read while they are due", unit: "MiB"}
		staged := row{work: w.name + ": staged for each", unit: "B"}
		for range envInt("WHEELMQ_BENCH_ROUNDS", sized(rounds, 1)) {
			for _, kind := range serverKinds() {
				t.Run(kind, func(t *testing.T) {
					got := scatterTimers(t, startSmallMachine(t, kind, w.memory, nil), w.span)
					late.add(kind, got.lateP99)
					witness.add(kind, got.witnessP99)
					read.add(kind, got.readMiB)
					staged.add(kind, got.stagedBytes)
				})
			}
		}
		rows = append(rows, late, witness, read, staged)
	}
	printRows(rows)
}

type coldResult struct{ lateP99, witnessP99, readMiB, stagedBytes float64 }

func scatterTimers(t *testing.T, m *smallMachine, span time.Duration) (got coldResult) {
	const timers, rate = 100_000, 15_000
	var late, witness latencies
	var arrived atomic.Int64
	c := newColdClient(t, m.target, func(topic string, _ time.Time, took time.Duration) {
		if topic == witnessTopic {
			witness.add(took)
			return
		}
		late.add(took)
		arrived.Add(1)
	})
	defer c.disconnect(t)
	began := time.Now()
	first := began.Add(timers*coldShare*time.Second/rate + 15*time.Second)
	for i := range timers * coldShare {
		time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second / rate)))
		if i%coldShare == 0 {
			c.send(t, coldTopic, first.Add(rand.N(span+1)))
		} else {
			c.send(t, backlogTopics[0], time.Time{})
		}
	}
	require.True(t, time.Now().Before(first), "%s was too slow for %d sends a second", c.kind, rate)
	before := readBytes(t, c.pids)
	time.Sleep(time.Until(first.Add(-time.Second)))
	for ; arrived.Load() < timers; time.Sleep(100 * time.Millisecond) {
		require.AtMost(t, time.Since(first), 5*time.Minute, "%d timers have arrived", arrived.Load())
		c.send(t, witnessTopic, time.Now().Add(time.Second))
	}
	got = coldResult{lateP99: late.p99(), witnessP99: witness.p99(), readMiB: mib(readBytes(t, c.pids) - before)}
	if c.kind == peer.Ours {
		got.stagedBytes = metric(t, m.target, "wheelmq_timer_staged_written_bytes_total") / timers
	}
	return got
}

// TestColdTimersRealTime runs a small machine with 1 GiB for 45 minutes at 1,000 messages a second. A tenth of them is delayed by
// 20 to 40 minutes, and half of those that can be due at minute 34 are. A group catches up from minute 24 on, and in minute 39 the
// server is killed and loses its page cache. It prints the lateness by the minute in which the timers were due.
func TestColdTimersRealTime(t *testing.T) {
	requireBench(t)
	const minutes, rate, catchUpAt, peakAt, rebootAt = 45, 1000, 24, 34, 39.5
	minute := time.Duration(sized(60, 1)) * time.Second
	m := startSmallMachine(t, peer.TargetKind(), 1<<30, nil)
	began := time.Now().Truncate(minute).Add(minute)
	at := func(minutes float64) time.Time { return began.Add(time.Duration(minutes * float64(minute))) }
	var mu sync.Mutex // guards late
	var late [2 * minutes][]time.Duration
	var sent [2 * minutes]int
	c := newColdClient(t, m.target, func(_ string, due time.Time, took time.Duration) {
		mu.Lock()
		defer mu.Unlock()
		late[due.Sub(began)/minute] = append(late[due.Sub(began)/minute], took)
	})
	var stopCatchUp func()
	var catchUpRate float64
	rebooted := false
	for i, now := 0, began; now.Before(at(minutes + 0.1)); i, now = i+1, now.Add(time.Second/rate) {
		time.Sleep(time.Until(now))
		if stopCatchUp == nil && now.After(at(catchUpAt)) {
			stopCatchUp = catchUp(t, c.subject, &catchUpRate)
		}
		if !rebooted && now.After(at(rebootAt)) {
			stopCatchUp()
			c.disconnect(t)
			fmt.Printf("the reboot took %v\n", timed(func() { m.reboot(t) }).Round(time.Millisecond))
			c.connect(t)
			rebooted, now = true, time.Now()
		}
		if i%coldShare != 0 {
			c.send(t, backlogTopics[0], time.Time{})
			continue
		}
		due := now.Add(20*minute + rand.N(20*minute)).Truncate(time.Millisecond)
		if now.Before(at(peakAt-20)) && rand.IntN(2) == 0 {
			due = at(peakAt)
		}
		sent[due.Sub(began)/minute]++
		c.send(t, coldTopic, due)
	}
	c.disconnect(t)
	fmt.Print("\n| minute | timers | p50 ms | p99 ms | max ms |\n|---|---|---|---|---|\n")
	for i := 20; i < minutes; i++ {
		assert.Equal(t, len(late[i]), sent[i], "the timers of minute %d", i)
		if len(late[i]) > 0 {
			fmt.Printf("| %d | %d | %.1f | %.1f | %.1f |\n", i, len(late[i]), percentile(late[i], 50), percentile(late[i], 99), percentile(late[i], 100))
		}
	}
}
