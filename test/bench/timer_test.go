package bench

import (
	"bytes"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// placeholder stands in a timer's frame where its instant goes: 13 digits of ms.
const placeholder = "1999999999999"

// timers is a request whose n-th copy is due at due(n), ms since 1970.
func timers(topic string, queue, body int, due func(n int) int64) prepared {
	p := prepare(wire.SendMessageV2, map[string]string{
		"a": "BenchProducer", "b": topic, "c": "TBW102", "d": "4", "e": strconv.Itoa(queue), "f": "0",
		"g": "1796000000000", "h": "0", "j": "0", "k": "false", "m": "false", "n": "broker-a",
		"i": wire.Properties("UNIQ_KEY", "7F0000010000000000000000000000000", "WAIT", "true", "TIMER_DELIVER_MS", placeholder),
	}, []byte(strings.Repeat("x", body)))
	at := bytes.Index(p.frame, []byte(placeholder))
	p.patch = func(frame []byte, n int) {
		strconv.AppendInt(frame[at:at], due(n), 10)
	}
	return p
}

// sendTimers stores timers over all queues; due is given the number of a message of one queue.
func sendTimers(t *testing.T, target *peer.Target, topic string, total, body int, due func(n int) int64) time.Duration {
	t.Helper()
	requests := make([]prepared, conns)
	for i := range requests {
		requests[i] = timers(topic, i, body, due)
	}
	start := time.Now()
	refused, err := pipeline(target.BrokerAddr, requests, depth, total/conns)
	require.NoError(t, err)
	if refused > 0 {
		t.Fatalf("%s: %d timers were refused", target.Kind, refused)
	}
	return time.Since(start)
}

// arrivals are the instants at which the copies of a topic were stored, less those at which they
// were due, once all are there.
func arrivals(t *testing.T, target *peer.Target, topic string, total int, limit time.Duration) (late []time.Duration) {
	t.Helper()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for queue := range conns {
		wg.Go(func() {
			mine := arrivalsOf(t, target, topic, queue, total/conns, limit)
			mu.Lock()
			defer mu.Unlock()
			late = append(late, mine...)
		})
	}
	wg.Wait()
	if len(late) != total/conns*conns {
		t.Fatalf("%s: %d of %d timers arrived", target.Kind, len(late), total)
	}
	return late
}

func arrivalsOf(t *testing.T, target *peer.Target, topic string, queue, total int, limit time.Duration) (late []time.Duration) {
	c := wire.Dial(t, target.BrokerAddr)
	defer c.Close()
	for deadline := time.Now().Add(limit); len(late) < total && time.Now().Before(deadline); {
		got := c.MustPull(t, wire.Pull{Group: "BenchReader", Topic: topic, QueueID: queue, Offset: int64(len(late)), MaxMsgNums: 32})
		if len(got.Messages) == 0 {
			time.Sleep(50 * time.Millisecond)
			continue
		}
		for _, m := range got.Messages {
			due, err := strconv.ParseInt(m.Properties["TIMER_DELIVER_MS"], 10, 64)
			if err != nil {
				t.Errorf("TIMER_DELIVER_MS of a copy: %v", err)
				return late
			}
			late = append(late, time.Duration(m.StoreTimestamp-due)*time.Millisecond)
		}
	}
	return late
}

func plain(topic string, queue, body int) prepared {
	return prepare(wire.SendMessageV2, map[string]string{
		"a": "BenchProducer", "b": topic, "c": "TBW102", "d": "4", "e": strconv.Itoa(queue), "f": "0",
		"g": "1796000000000", "h": "0", "j": "0", "k": "false", "m": "false", "n": "broker-a",
		"i": wire.Properties("UNIQ_KEY", "7F0000010000000000000000000000000", "WAIT", "true"),
	}, []byte(strings.Repeat("x", body)))
}

// sendPlain stores messages over all queues of a topic, which it makes.
func sendPlain(t *testing.T, target *peer.Target, topic string, total, body int) time.Duration {
	t.Helper()
	c := wire.Dial(t, target.BrokerAddr)
	defer c.Close()
	c.MustCreateTopic(t, topic, conns)
	requests := make([]prepared, conns)
	for i := range requests {
		requests[i] = plain(topic, i, body)
	}
	start := time.Now()
	if refused, err := pipeline(target.BrokerAddr, requests, depth, total/conns); err != nil || refused > 0 {
		t.Fatalf("%s: %d messages were refused: %v", target.Kind, refused, err)
	}
	return time.Since(start)
}

// span is when the first and the last message of a topic were stored, ms.
func span(t *testing.T, c *wire.Conn, topic string, perQueue int) (first, last int64) {
	t.Helper()
	for i := range conns {
		at := storedAt(t, c, topic, i, 0)
		if first == 0 || at < first {
			first = at
		}
		last = max(last, storedAt(t, c, topic, i, int64(perQueue-1)))
	}
	return first, last
}
