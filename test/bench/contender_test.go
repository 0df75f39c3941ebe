package bench

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/test/peer"
)

// A contender is one of several servers that take turns. It is frozen between its turns.
type contender struct {
	subject
	target   *peer.Target
	slave    subject // of a production setup; its processes are also in pids
	metrics  string  // the address of /metrics
	failures int
}

// A starter starts a contender of the kind peer.Ours or peer.Real.
type starter func(t *testing.T, kind string) *contender

func contenderOf(target *peer.Target) *contender {
	return &contender{subject: subjectOf(target), target: target, metrics: target.HTTPAddr}
}

// startContenders starts the serverKinds and the build in WHEELMQ_BENCH_BEFORE, if there is one.
func startContenders(t *testing.T, start starter) (all []*contender) {
	add := func(kind string, c *contender) {
		c.kind = kind
		c.signal(t, syscall.SIGSTOP)
		t.Cleanup(c.target.Kill) // a clean stop would write gigabytes
		all = append(all, c)
	}
	for _, kind := range serverKinds() {
		add(kind, start(t, kind))
	}
	if older := os.Getenv("WHEELMQ_BENCH_BEFORE"); older != "" {
		defer t.Setenv("WHEELMQ_BIN", os.Getenv("WHEELMQ_BIN"))
		t.Setenv("WHEELMQ_BIN", older)
		add(beforeKind, start(t, peer.Ours))
	}
	awaitQuietHost(t)
	return all
}

// turn runs the server for one subtest, so that a failure does not end the other turns.
func (c *contender) turn(t *testing.T, do func(t *testing.T)) {
	passed := t.Run(c.kind, func(t *testing.T) {
		c.signal(t, syscall.SIGCONT)
		defer syscall.Sync() // the next server must not wait for this one's writes
		defer c.signal(t, syscall.SIGSTOP)
		do(t)
	})
	if !passed {
		c.failures++
	}
}

// prepareLoad prepares a load with one consumer group on 16 queues. A failed turn may leave messages behind, so new topics follow it.
func (c *contender) prepareLoad(t *testing.T, rate int, plan steadyPlan) *steadyRun {
	plan.settle, plan.warmUp = shortSettle, shortWarmUp
	return steadyLoad{topics: 1, queues: 16, groups: 1, rate: rate}.prepare(t, c.subject, fmt.Sprint(c.failures), plan)
}

const shortSettle, shortWarmUp = 100 * time.Millisecond, time.Second

// warmUp gives RocketMQ a load like the measured one until its JIT compilers use under 3% of a core. While they still work, it
// sustains only a fraction of its rate.
func (c *contender) warmUp(t *testing.T, timers int) {
	if c.kind != peer.Real {
		return
	}
	plan := steadyPlan{window: time.Duration(sized(10, 1)) * time.Second, timers: timers}
	began, cores := time.Now(), 1.0
	for step := 0; step < sized(30, 1) && cores >= 0.03; step++ {
		before := c.compilerTime(t)
		took := timed(func() { c.prepareLoad(t, sized(3000, 1000), plan).offer(t, c.subject) })
		cores = (c.compilerTime(t) - before).Seconds() / took.Seconds()
	}
	fmt.Printf("after a warm-up of %.0f s, RocketMQ's compilers use %.2f cores\n", time.Since(began).Seconds(), cores)
}

func printContest(rows ...row) { printRowsWith(beforeKind, "before", rows) }
