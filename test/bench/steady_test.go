package bench

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

const (
	steadyPrefix    = "Steady" // of the topics, by which the null server knows them
	steadyBody      = 1024
	steadyProducers = 4
	// steadyTimers is the rate of the timers beside a load. It is too low to matter for the load's cost.
	steadyTimers = 20
	// maxUnread bounds the outstanding responses and deliveries for each group. RocketMQ rejects sends when 10,000 are waiting.
	maxUnread = 8000
	// steadyPatience bounds a wait for them.
	steadyPatience = time.Minute
	// bodyAt is the place of the body in a record with IPv4 hosts.
	bodyAt = 88
)

// A steadyLoad sends at a fixed rate to random queues, while each group has a pull waiting on every queue.
type steadyLoad struct {
	topics, queues, groups int
	rate                   int // messages a second
	// beside, if set, begins other work when the warm-up is over. That ends with stop.
	beside func() (stop func())
}

// A steadyPlan is the timing of a steadyLoad.
type steadyPlan struct {
	// The pulls arrive during settle. Messages that are due in warmUp are not measured, and those in window are.
	settle, warmUp, window time.Duration
	timers                 int  // a second, each with a delay of warmUp
	costs                  bool // measure the CPU time and the written bytes
	// exact makes the sender sleep in the kernel, because Go's timers would add up to a millisecond to each latency.
	exact bool
	// limit, if set, ends the run as soon as the end-to-end p99 is certain to exceed it.
	limit time.Duration
}

// A steadyResult has its times in ms. They count from the instant at which a send was due, so a stall is not hidden.
type steadyResult struct {
	cpuMicros, writtenBytes        float64 // for each message sent
	sendP99, endToEndP99, timerP99 float64
	lagP99                         float64 // how late the load generator began a send
}

func steadyRows(t *testing.T) (rows []row) {
	subjects := withNull(t, bothServers(t, nil))
	for _, s := range subjects {
		if s.kind == peer.Real {
			sendLoad{size: 128, batch: 1}.round(t, s, "WarmUp", sized(300_000, 40_000)) // for the JIT compiler
			steadyLoad{topics: 1, queues: 16, groups: 1, rate: 5000}.run(t, s, "WarmUp")
		}
	}
	for i, w := range []struct {
		name string
		load steadyLoad
	}{
		{"5,000/s, 16 queues", steadyLoad{topics: 1, queues: 16, groups: 1, rate: 5000}},
		{"1,000/s to 20 groups", steadyLoad{topics: 1, queues: 16, groups: 20, rate: 1000}},
		{"2,000/s over 8,000 queues", steadyLoad{topics: 2000, queues: 4, groups: 1, rate: 2000}},
	} {
		if !selected(t, w.name) {
			continue
		}
		cpu := row{work: w.name, unit: "CPU µs", timesNull: 1.25}
		p99 := row{work: w.name + ": end to end, p99", unit: "ms", minRatio: 1}
		written := row{work: w.name + ": written to disk", unit: "B"}
		late := row{work: w.name + ": timers beside it, p99", unit: "ms"}
		for round := range sized(rounds, 1) {
			for _, s := range subjects {
				name := fmt.Sprint(i)
				if s.kind == nullKind { // it keeps the pulls of closed connections
					name = fmt.Sprint(i, "_", round)
				}
				resume := s.alone(t, subjects)
				got := w.load.run(t, s, name)
				resume()
				cpu.add(s.kind, got.cpuMicros)
				p99.add(s.kind, got.endToEndP99)
				written.add(s.kind, got.writtenBytes)
				late.add(s.kind, got.timerP99)
			}
		}
		rows = append(rows, cpu, p99, written, late)
	}
	return rows
}

// A steadyRun is one load on one server.
type steadyRun struct {
	steadyLoad
	steadyPlan
	name        string
	began       time.Time
	connections []*multiplexer

	unread                            atomic.Int64 // responses and deliveries
	overLimit                         atomic.Int64 // deliveries
	sends, arrivals, timersLate, lags latencies
}

// run puts the load on topics with a name in theirs.
func (l steadyLoad) run(t *testing.T, s subject, name string) steadyResult {
	plan := steadyPlan{settle: time.Second, warmUp: 2 * time.Second, window: time.Duration(sized(8, 5)) * time.Second, costs: true}
	if s.kind != nullKind {
		plan.timers = steadyTimers
	}
	return l.prepare(t, s, name, plan).offer(t, s)
}

// prepare does the part of a run that takes an unknown time.
func (l steadyLoad) prepare(t *testing.T, s subject, name string, plan steadyPlan) *steadyRun {
	r := &steadyRun{steadyLoad: l, steadyPlan: plan, name: steadyPrefix + name}
	for i := range l.topics {
		s.createTopic(t, r.topic(i), l.queues)
	}
	s.createTopic(t, r.timerTopic(), 1)
	if plan.costs { // latencies alone do not need warm memory, and warming it causes pauses
		warmMemory(t)
		awaitQuietHost(t)
	}
	return r
}

// offer sends the load and waits until all of it has been delivered.
func (r *steadyRun) offer(t *testing.T, s subject) steadyResult {
	defer r.close()
	producers := lists.Of(steadyProducers, func(int) *multiplexer { return r.dial(t, s) })
	var cpu time.Duration
	var written int64
	var counting sync.WaitGroup
	defer counting.Wait()
	r.began = time.Now().Add(r.settle)
	r.consume(t, s)
	if r.costs {
		counting.Go(func() { // reading a JVM's threads would delay the sender
			time.Sleep(time.Until(r.began.Add(r.warmUp)))
			cpu, written = s.cpu(t), writtenBytes(t, s.pids)
		})
	}
	measured := r.produce(t, producers)
	r.awaitUnread(t, 0)
	counting.Wait()
	got := steadyResult{sendP99: r.sends.p99(), endToEndP99: r.arrivals.p99(), timerP99: r.timersLate.p99(), lagP99: r.lags.p99()}
	if r.costs {
		got.cpuMicros = float64((s.cpu(t) - cpu).Microseconds()) / float64(measured)
		got.writtenBytes = float64(writtenBytes(t, s.pids)-written) / float64(measured)
	}
	return got
}

// produce sends on schedule, whether or not the earlier sends have been answered.
func (r *steadyRun) produce(t *testing.T, producers []*multiplexer) (measured int) {
	first, measured := int(r.warmUp.Seconds())*r.rate, int(r.window.Seconds())*r.rate
	body := make([]byte, steadyBody)
	for sent := 0; sent < first+measured && r.overLimit.Load() <= int64(measured*r.groups/100); sent++ {
		due := time.Duration(sent) * time.Second / time.Duration(r.rate)
		r.sleepUntil(due)
		if sent == first && r.beside != nil {
			defer r.beside()()
		}
		if sent >= first {
			r.lags.add(time.Since(r.began) - due)
		}
		r.awaitUnread(t, maxUnread*r.groups)
		r.send(producers[sent%steadyProducers], due, body)
		if r.timers > 0 && sent%(r.rate/r.timers) == 0 && due < r.window {
			r.sendTimer(producers[0], due)
		}
	}
	return measured
}

func (r *steadyRun) sleepUntil(due time.Duration) {
	for left := due - time.Since(r.began); left > 0; left = due - time.Since(r.began) {
		if r.exact {
			_ = unix.Nanosleep(new(unix.NsecToTimespec(int64(left))), nil) // the loop continues an interrupted sleep
		} else {
			time.Sleep(left)
		}
	}
}

func (r *steadyRun) topic(i int) string { return fmt.Sprint(r.name, "_", i) }
func (r *steadyRun) timerTopic() string { return r.name + "_timers" }

func (r *steadyRun) dial(t *testing.T, s subject) *multiplexer {
	m := dialMultiplexer(t, s)
	r.connections = append(r.connections, m)
	return m
}

func (r *steadyRun) close() {
	for _, m := range r.connections {
		m.close()
	}
}

// awaitUnread waits until at most a number of responses and deliveries are outstanding.
func (r *steadyRun) awaitUnread(t *testing.T, most int) {
	for began := time.Now(); r.unread.Load() > int64(most); time.Sleep(time.Millisecond) {
		require.False(t, t.Failed() || time.Since(began) > steadyPatience, "%s: %d responses and messages are missing", r.name, r.unread.Load())
	}
}

func (r *steadyRun) consume(t *testing.T, s subject) {
	for group := range r.groups {
		m := r.dial(t, s)
		for i := range r.topics * r.queues {
			r.follow(s, m, fmt.Sprint(r.name, "_group", group), r.topic(i/r.queues), i%r.queues, &r.arrivals)
		}
	}
	r.follow(s, r.dial(t, s), r.timerTopic(), r.timerTopic(), 0, &r.timersLate)
}

// follow notes how late the messages of a queue come. A group goes on where its last run ended.
func (r *steadyRun) follow(s subject, m *multiplexer, group, topic string, queue int, took *latencies) {
	place := fmt.Sprint(group, "@", topic, "@", queue)
	offset := cmp.Or(s.offsets[place], new(int))
	s.offsets[place] = offset
	m.follow(group, topic, queue, offset, func(record []byte) { r.note(took, time.Duration(binary.BigEndian.Uint64(record[bodyAt:]))) })
}

// follow keeps one pull waiting on a queue, and commits its offset with each, as the Java client does.
func (m *multiplexer) follow(group, topic string, queue int, offset *int, got func(record []byte)) {
	var fields []byte
	var pull func(header, records []byte)
	pull = func(_, records []byte) {
		for ; len(records) > 0; records = records[binary.BigEndian.Uint32(records):] {
			got(records[:binary.BigEndian.Uint32(records)])
			*offset++
		}
		fields = pullFields(fields[:0], group, topic, queue, *offset)
		m.request(wire.PullMessage, fields, nil, pull)
	}
	pull(nil, nil)
}

func pullFields(dst []byte, group, topic string, queue, offset int) []byte {
	return fmt.Appendf(dst, `"consumerGroup":%q,"topic":%q,"queueId":"%d","queueOffset":"%d","commitOffset":"%[4]d",`+
		`"maxMsgNums":"%d","sysFlag":"%d","suspendTimeoutMillis":"15000","subscription":"*","subVersion":"1","expressionType":"TAG"`,
		group, topic, queue, offset, pullSize, wire.PullCommitOffset|wire.PullSuspend|wire.PullSubscription)
}

// note counts an answer or a delivery that was due at a time since the beginning.
func (r *steadyRun) note(took *latencies, due time.Duration) {
	if due >= r.warmUp {
		late := time.Since(r.began) - due
		took.add(late)
		if r.limit > 0 && late >= r.limit && took == &r.arrivals {
			r.overLimit.Add(1)
		}
	}
	r.unread.Add(-1)
}

func (r *steadyRun) send(m *multiplexer, due time.Duration, body []byte) {
	r.unread.Add(int64(1 + r.groups))
	binary.BigEndian.PutUint64(body, uint64(due))
	m.request(wire.SendMessageV2, sendFields(r.topic(rand.IntN(r.topics)), rand.IntN(r.queues), ""), body,
		func(_, _ []byte) { r.note(&r.sends, due) })
}

func (r *steadyRun) sendTimer(m *multiplexer, now time.Duration) {
	r.unread.Add(1)
	atMs := r.began.Add(now + r.warmUp).UnixMilli()
	body := binary.BigEndian.AppendUint64(nil, uint64(time.UnixMilli(atMs).Sub(r.began)))
	m.request(wire.SendMessageV2, sendFields(r.timerTopic(), 0, fmt.Sprintf(`TIMER_DELIVER_MS\u0001%d\u0002`, atMs)), body, func(_, _ []byte) {})
}

// sendFields returns the header of a send whose key and tag vary in length. more is a list of further properties.
func sendFields(topic string, queue int, more string) []byte {
	tags := [...]string{"new", "shipped", "payment-failed"}
	return fmt.Appendf(nil, `"a":"BenchProducer","b":%q,"c":"TBW102","d":"4","e":"%d","f":"0","g":"%d","h":"0",`+
		`"i":"KEYS\u0001%s\u0002UNIQ_KEY\u00017F000001%024X\u0002WAIT\u0001true\u0002TAGS\u0001%s\u0002%s","j":"0","k":"false","m":"false"`,
		topic, queue, time.Now().UnixMilli(), drawKey(), rand.Uint64(), tags[rand.IntN(len(tags))], more)
}

type latencies struct {
	mu   sync.Mutex
	took []time.Duration
}

func (l *latencies) add(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.took = append(l.took, d)
}

// p99 is in ms, and 0 without samples.
func (l *latencies) p99() float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.took) == 0 {
		return 0
	}
	return percentile(l.took, 99)
}
