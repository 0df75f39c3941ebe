package bench

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// placeholder stands in a timer's frame where its instant goes: 13 digits of ms.
const placeholder = "1999999999999"

// timers is a request whose n-th copy is due at due(n), ms since 1970.
func timers(topic string, queue, body int, due func(n int) int64) prepared {
	p := prepareSend(topic, queue, filler(body), wire.Properties("UNIQ_KEY", someID, "WAIT", "true", "TIMER_DELIVER_MS", placeholder))
	at := bytes.Index(p.frame, []byte(placeholder))
	p.patch = func(frame []byte, n int) {
		strconv.AppendInt(frame[at:at], due(n), 10)
	}
	return p
}

// sendTimers stores timers over all queues; due is given the number of a message of one queue.
func sendTimers(t *testing.T, target *peer.Target, topic string, total, body int, due func(n int) int64) time.Duration {
	t.Helper()
	return flood(t, target, total, func(i int) prepared { return timers(topic, i, body, due) })
}

// arrivals are the instants at which the copies of a topic were stored, less those at which they
// were due, once all are there.
func arrivals(t *testing.T, target *peer.Target, topic string, total int, limit time.Duration) (late []time.Duration) {
	t.Helper()
	ofQueue := make([][]time.Duration, conns)
	together(t, conns, func(queue int) (err error) {
		ofQueue[queue], err = arrivalsOf(t, target, topic, queue, total/conns, limit)
		return err
	})
	late = slices.Concat(ofQueue...)
	require.Equal(t, len(late), total/conns*conns, "%s: %d of %d timers arrived", target.Kind, len(late), total)
	return late
}

func arrivalsOf(t *testing.T, target *peer.Target, topic string, queue, total int, limit time.Duration) (late []time.Duration, err error) {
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
				return nil, fmt.Errorf("TIMER_DELIVER_MS of a copy: %w", err)
			}
			late = append(late, time.Duration(m.StoreTimestamp-due)*time.Millisecond)
		}
	}
	return late, nil
}

func plain(topic string, queue, body int) prepared {
	return prepareSend(topic, queue, filler(body), wire.Properties("UNIQ_KEY", someID, "WAIT", "true"))
}

// sendPlain stores messages over all queues of a topic, which it makes.
func sendPlain(t *testing.T, target *peer.Target, topic string, total, body int) {
	t.Helper()
	createTopics(t, target, topic)
	flood(t, target, total, func(i int) prepared { return plain(topic, i, body) })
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

// sleepers are what the machine lets nobody be better than: a goroutine that only sleeps until
// instants, and notes how late it was, until stop is closed.
func sleepers(stop <-chan struct{}) <-chan []time.Duration {
	out := make(chan []time.Duration, 1)
	go func() {
		var late []time.Duration
		for next := time.Now(); ; {
			next = next.Add(2 * time.Millisecond)
			select {
			case <-time.After(time.Until(next)):
				late = append(late, time.Since(next))
			case <-stop:
				out <- late
				return
			}
		}
	}()
	return out
}

// TestTimerPrecision prints how late timers are that are due over half a minute, beside a bare
// sleeper, on an idle server and under plain sends.
func TestTimerPrecision(t *testing.T) {
	requireBench(t)
	total := envInt("WHEELMQ_BENCH_TIMERS", 100_000)
	fmt.Printf("\n| %d timers over 3–30 s | load msg/s | earliest ms | p50 ms | p99 ms | max ms | sleeper p50 / p99 ms |\n|---|---|---|---|---|---|---|\n", total)
	for _, target := range bothServers(t, nil) {
		for _, load := range []int{0, 10_000} {
			precision(t, target, total, load)
		}
	}
}

func precision(t *testing.T, target *peer.Target, total, load int) {
	t.Helper()
	topic := fmt.Sprintf("TimerPrecision%d", load)
	createTopics(t, target, topic)
	start := time.Now().UnixMilli()
	stop := make(chan struct{})
	bare := sleepers(stop)
	var wg sync.WaitGroup
	if load > 0 {
		wg.Go(func() { plainLoad(t, target, load, stop) })
	}
	sendTimers(t, target, topic, total, 128, func(int) int64 { return start + 3000 + rand.Int64N(27_000) })
	time.Sleep(time.Until(time.UnixMilli(start + 31_000)))
	late := arrivals(t, target, topic, total, 2*time.Minute)
	close(stop)
	wg.Wait()
	idle := <-bare
	slices.Sort(late)
	fmt.Printf("| %s | %d | %d | %d | %d | %d | %.1f / %.1f |\n", target.Kind, load, late[0].Milliseconds(),
		percentile(late, 50)/1000, percentile(late, 99)/1000, late[len(late)-1].Milliseconds(),
		float64(percentile(idle, 50))/1000, float64(percentile(idle, 99))/1000)
}

// plainLoad sends about so many messages a second until stop.
func plainLoad(t *testing.T, target *peer.Target, perSecond int, stop <-chan struct{}) {
	subjectOf(target).createTopic(t, "TimerLoad", 1)
	request := plain("TimerLoad", 0, 128)
	for next := time.Now(); ; next = next.Add(10 * time.Millisecond) {
		select {
		case <-stop:
			return
		case <-time.After(time.Until(next)):
		}
		if !assert.NoError(t, pipelineOne(target.BrokerAddr, request, depth, perSecond/100)) {
			return
		}
	}
}

// TestTimerScale prints what WHEELMQ_BENCH_PENDING pending timers cost: memory, disk, and the starts with a
// cold cache after SIGTERM and kill -9. A fifth as many have a body of 1 KiB.
// WHEELMQ_BENCH_OVER_HOURS runs the rows of one span only.
func TestTimerScale(t *testing.T) {
	requireBench(t)
	total := envInt("WHEELMQ_BENCH_PENDING", 1_000_000)
	fmt.Printf("\n| pending | over | body B | RssAnon growth MiB | peak MiB | timer files B each |" +
		" SIGTERM ms | ready ms | kill -9: ready ms | all taken in ms |\n|---|---|---|---|---|---|---|---|---|---|\n")
	for _, over := range []time.Duration{time.Hour, 72 * time.Hour, year} {
		if hours := envInt("WHEELMQ_BENCH_OVER_HOURS", 0); hours > 0 && hours != int(over.Hours()) {
			continue
		}
		timerScale(t, over, 128, total)
		timerScale(t, over, 1024, total/5)
	}
}

// scaleRun is a server that timers are sent to.
type scaleRun struct {
	t      *testing.T
	target *peer.Target
	body   int
	total  int
}

func startScaleRun(t *testing.T, body, total int) *scaleRun {
	t.Helper()
	r := &scaleRun{t: t, body: body, total: total / conns * conns,
		target: peer.StartForBenchmark(t, peer.Ours, map[string]string{"timerMaxDelaySec": strconv.Itoa(400 * 24 * 3600)})}
	needSpace(t, r.target, int64(r.total)*int64(r.body+400)*5/2+4<<30) // the log, the timers' own files and the pages of both
	createTopics(t, r.target, "TimerScale")
	return r
}

func timerScale(t *testing.T, over time.Duration, body, total int) {
	t.Helper()
	r := startScaleRun(t, body, total)
	defer r.target.Stop()
	base, peak := rssAnon(t, r.target.PIDs()), watchMemory(r.target)
	filesBefore := diskParts(t, r.target)["timer"]
	r.sendOver(over, r.total)
	peak.end()
	fmt.Printf("| %d | %.0f h | %d | %.1f | %.1f | %.1f |", r.total, over.Hours(), body, mib(rssAnon(t, r.target.PIDs())-base),
		mib(peak.max.Load()-base), float64(diskParts(t, r.target)["timer"]-filesBefore)/float64(r.total))
	r.restarts()
}

// cost is a sample with the bytes that were written for each message.
type cost struct {
	sample
	written float64
}

// cost measures a load until all of it is on disk.
func (r *scaleRun) cost(load func(), messages int) (c cost) {
	r.t.Helper()
	pids := r.target.PIDs()
	cpu, written, start := cpuTime(r.t, pids), writtenBytes(r.t, pids), time.Now()
	load()
	c.messages, c.wall = messages, time.Since(start)
	// Checkpoints are three seconds apart.
	time.Sleep(4 * time.Second)
	c.cpu = cpuTime(r.t, pids) - cpu
	c.written = float64(writtenBytes(r.t, pids)-written) / float64(messages)
	return c
}

// restarts ends the server both ways and starts it on a cold cache.
func (r *scaleRun) restarts() {
	r.t.Helper()
	begin := time.Now()
	r.target.Stop()
	ended := time.Since(begin)
	ready := r.coldStart()
	r.complete()
	// What is sent last is not in a checkpoint when the server is killed.
	last := time.Now().UnixMilli() + (2 * time.Hour).Milliseconds()
	sendTimers(r.t, r.target, "TimerScale", min(r.total, 100_000), r.body, func(int) int64 { return last })
	r.total += min(r.total, 100_000) / conns * conns
	r.target.Kill()
	begin = time.Now()
	again := r.coldStart()
	awaitTakenIn(r.t, r.target)
	fmt.Printf(" %d | %d | %d | %d |\n", ended.Milliseconds(), ready.Milliseconds(), again.Milliseconds(), time.Since(begin).Milliseconds())
	r.complete()
}

func (r *scaleRun) coldStart() time.Duration {
	r.t.Helper()
	evict(r.t, r.target.StoreDir)
	begin := time.Now()
	r.target.Launch()
	return time.Since(begin)
}

// complete wants every timer to pend.
func (r *scaleRun) complete() {
	r.t.Helper()
	awaitTakenIn(r.t, r.target)
	assert.Equal(r.t, int(metric(r.t, r.target, pendingOf("TimerScale"))), r.total)
}
