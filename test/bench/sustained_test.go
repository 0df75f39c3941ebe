package bench

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/peer"
)

const sustainedLimitMs = 10

// sustainedRates are the rates that the search tries, in messages a second.
var sustainedRates = []int{
	100, 250, 500, 750, 1000, 1500, 2000, 2500, 3000, 4000, 5000, 6000, 7500, 10_000, 12_500, 15_000, 20_000, 25_000, 30_000,
	40_000, 50_000, 60_000, 75_000, 100_000, 125_000, 150_000, 200_000,
}

// TestSustainedRate prints the highest rate of 1 KiB messages at which a waiting consumer sees an end-to-end p99 under 10 ms.
// Each round starts at the server's last result, and steps up until a rate fails or down until one holds.
// WHEELMQ_BENCH_RATE sets the first rate, and WHEELMQ_BENCH_SECONDS (4) the measured time at each rate.
func TestSustainedRate(t *testing.T) {
	requireBench(t)
	for _, setup := range []struct {
		name  string
		start starter
		first int // WheelMQ's first rate; RocketMQ starts at a fifth
	}{
		{"one server", func(t *testing.T, kind string) *contender { return contenderOf(peer.StartForBenchmark(t, kind, nil)) }, 20_000},
		{"production", startProduction, 7500},
	} {
		if selected(t, setup.name) {
			t.Run(setup.name, func(t *testing.T) { sustainedRows(t, setup.name, setup.first, startContenders(t, setup.start)) })
		}
	}
}

func sustainedRows(t *testing.T, name string, first int, contenders []*contender) {
	rate := row{work: name + ": highest rate with an end-to-end p99 under 10 ms", unit: "msg/s", rate: true, minRatio: 10}
	memory := row{work: name + ": peak RssAnon at that rate", unit: "MiB"}
	last := map[string]int{peer.Ours: first, beforeKind: first, peer.Real: first / 5}
	for round := range sized(rounds, 1) {
		for _, c := range contenders {
			c.turn(t, func(t *testing.T) {
				c.awaitReplica(t)
				if round == 0 {
					c.warmUp(t, 0)
					last[c.kind] = envInt("WHEELMQ_BENCH_RATE", last[c.kind])
				}
				held, missed := searchRate(last[c.kind], func(rate int) trial { return c.try(t, rate) })
				fmt.Printf("%s, round %d, %s: holds %d/s; the limit is %s\n", name, round+1, c.kind, held.rate, missed.bottleneck())
				last[c.kind] = held.rate
				rate.add(c.kind, float64(held.rate))
				memory.add(c.kind, held.memoryMiB)
			})
		}
	}
	printContest(rate, memory)
}

// A trial is the result of one rate.
type trial struct {
	steadyResult
	rate                                   int
	serverCores, generatorCores, memoryMiB float64
	stolen                                 time.Duration
}

// searchRate returns the trials of two adjacent rates. One of them is zero if the search leaves sustainedRates.
func searchRate(from int, try func(rate int) trial) (held, missed trial) {
	step, _ := slices.BinarySearch(sustainedRates, from)
	for step >= 0 && step < len(sustainedRates) && (held.rate == 0 || missed.rate == 0) {
		if got := try(sustainedRates[step]); got.endToEndP99 < sustainedLimitMs {
			held, step = got, step+1
		} else {
			missed, step = got, step-1
		}
	}
	return held, missed
}

// try repeats a missed rate if the host has paused the virtual machine, because one such pause decides the p99 of a short window.
func (c *contender) try(t *testing.T, rate int) (got trial) {
	const attempts = 4
	for range attempts {
		got = c.tryOnce(t, rate)
		if got.endToEndP99 < sustainedLimitMs || got.stolen < hostPause {
			break
		}
		awaitQuietHost(t)
	}
	return got
}

func (c *contender) tryOnce(t *testing.T, rate int) trial {
	window := time.Duration(envInt("WHEELMQ_BENCH_SECONDS", sized(4, 2))) * time.Second
	run := c.prepareLoad(t, rate, steadyPlan{window: window, limit: sustainedLimitMs * time.Millisecond})
	peak := watchMemoryOf(c.pids)
	defer peak.end()
	got := trial{rate: rate}
	run.beside = func() func() {
		server, generator := watchCores(t, c.pids...), watchCores(t, os.Getpid())
		stolen := stolenTime(t)
		return func() {
			got.serverCores, got.generatorCores = server(), generator()
			got.stolen = stolenTime(t) - stolen
		}
	}
	got.steadyResult = run.offer(t, c.subject)
	got.memoryMiB = mib(peak.max.Load())
	fmt.Printf("  %s at %d/s: p99 %.1f ms; server %.2f cores, %.0f MiB; generator %.2f cores, p99 of its own delay %.1f ms; steal %v\n",
		c.kind, rate, got.endToEndP99, got.serverCores, got.memoryMiB, got.generatorCores, got.lagP99, got.stolen)
	return got
}

// bottleneck names the likely reason why a trial has failed.
func (tr trial) bottleneck() string {
	behind := tr.lagP99 >= tr.endToEndP99/2
	saturated := tr.serverCores+tr.generatorCores >= 0.8*float64(runtime.NumCPU())
	switch {
	case tr.rate == 0:
		return "the list of rates"
	case tr.stolen >= hostPause:
		return "unknown, because the host has paused this machine"
	case (behind || saturated) && tr.generatorCores >= tr.serverCores:
		return "the load generator"
	case behind || saturated:
		return "the CPU that the server shares with the load generator"
	}
	return "the server"
}

func TestSearchRate(t *testing.T) {
	for capacity, want := range map[int]int{50: 0, 1200: 1000, 5500: 5000, 27_000: 25_000, 1e6: 200_000} {
		held, _ := searchRate(5000, func(rate int) trial {
			return trial{rate: rate, steadyResult: steadyResult{endToEndP99: float64(sustainedLimitMs * rate / capacity)}}
		})
		assert.Equal(t, held.rate, want)
	}
}
