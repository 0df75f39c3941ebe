package bench

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/test/peer"
)

const (
	victimRate   = 1000 // sends a second, and as many timers
	victimWindow = 3 * time.Second
	// cpuSlice is the resolution at which the hog repeats a neighbor's use of the CPU.
	cpuSlice = 100 * time.Millisecond
)

// A neighbor is a client that disturbs the victim.
type neighbor struct {
	name   string
	client neighborClient
	// The fields below are optional.
	onlyOurs      bool // RocketMQ has no equivalent
	window        time.Duration
	start         starter                          // for a neighbor that needs servers of its own
	fill          func(t *testing.T, c *contender) // prepares those before the victim is measured alone
	once, eachRun func(t *testing.T, c *contender) // prepare the server
}

// TestNeighbors prints the p99 of a victim's send latency and timer lateness beside one neighbor at a time. Both count from the
// scheduled instant, so a stall is not hidden. The neighbor's client is a separate process, and fails if it has done no work.
//
// The control is a process that only spins. In each 100 ms it uses as much CPU as the neighbor's client and the server did,
// less what the server needs for the victim alone.
func TestNeighbors(t *testing.T) {
	requireBench(t)
	if order := os.Getenv(neighborEnv); order != "" {
		runNeighborClient(t, order)
		return
	}
	var shared []victimSite
	for _, n := range neighbors {
		if !selected(t, n.name) {
			continue
		}
		if n.start == nil && shared == nil {
			shared = startVictimSites(t, startShared, nil)
		}
		t.Run(n.name, func(t *testing.T) {
			sites := shared
			if n.start != nil {
				sites = startVictimSites(t, n.start, n.fill)
			}
			n.measure(t, sites)
		})
	}
}

func startShared(t *testing.T, kind string) *contender {
	conf := tlsSettings(t)
	conf["enablePropertyFilter"] = "true"
	return contenderOf(peer.StartForBenchmark(t, kind, conf))
}

// A victimSite is a server with the CPU time that it uses in a cpuSlice for the victim alone.
type victimSite struct {
	*contender
	baseline time.Duration
}

func startVictimSites(t *testing.T, start starter, fill func(*testing.T, *contender)) (sites []victimSite) {
	for _, c := range startContenders(t, start) {
		c.turn(t, func(t *testing.T) {
			if fill != nil {
				fill(t, c)
			}
			c.warmUp(t, victimRate)
			alone := quietest(t, func() victimResult { return c.runVictim(t, neighborOrder{Window: victimWindow}) })
			fmt.Printf("no neighbor, %s: %v\n", c.kind, alone)
			slices.Sort(alone.cpu)
			sites = append(sites, victimSite{c, alone.cpu[len(alone.cpu)/2]})
		})
	}
	return sites
}

func (n neighbor) measure(t *testing.T, sites []victimSite) {
	sends, timers := newComparison(n.name+": send"), newComparison(n.name+": timer lateness")
	memory := row{work: n.name + ": peak RssAnon", unit: "MiB"}
	for round := range sized(rounds, 1) {
		for _, site := range sites {
			if n.onlyOurs && site.kind == peer.Real {
				fmt.Printf("%s: RocketMQ has no equivalent\n", n.name)
				continue
			}
			site.turn(t, func(t *testing.T) {
				noisy, control := n.round(t, site, round)
				sends.add(site.kind, noisy.sendP99, control.sendP99)
				timers.add(site.kind, noisy.timerP99, control.timerP99)
				memory.add(site.kind, noisy.memoryMiB)
			})
		}
	}
	printContest(sends.noisy, sends.control, sends.factor, timers.noisy, timers.control, timers.factor, memory)
}

func (n neighbor) round(t *testing.T, site victimSite, round int) (noisy, control victimResult) {
	if n.once != nil && round == 0 {
		n.once(t, site.contender)
	}
	window := cmp.Or(n.window, victimWindow)
	noisy = quietest(t, func() victimResult {
		if n.eachRun != nil {
			n.eachRun(t, site.contender)
		}
		return site.runVictim(t, neighborOrder{Name: n.name, Window: window, Kind: site.kind, Broker: site.broker, HTTP: site.metrics})
	})
	fmt.Printf("%s, round %d, %s\n  neighbor: %v\n", n.name, round+1, site.kind, noisy)
	syscall.Sync() // the control must not pay for the neighbor's writes
	extra := lists.Map(noisy.cpu, func(used time.Duration) time.Duration { return used - site.baseline })
	control = quietest(t, func() victimResult { return site.runVictim(t, neighborOrder{Window: window, CPU: extra}) })
	fmt.Printf("  CPU hog:  %v\n", control)
	return noisy, control
}

// quietest repeats a run for a limited time while the host pauses the virtual machine, and returns the one with the least stolen
// time. The latencies have no part in the choice, so it favors no server.
func quietest(t *testing.T, run func() victimResult) victimResult {
	deadline := time.Now().Add(15 * time.Second)
	best := run()
	for best.stolen >= hostPause && time.Now().Before(deadline) {
		syscall.Sync()
		awaitQuietHost(t)
		if next := run(); next.stolen < best.stolen {
			best = next
		}
	}
	return best
}

// A comparison has the rows of one latency.
type comparison struct{ noisy, control, factor row }

func newComparison(work string) *comparison {
	return &comparison{
		noisy:   row{work: work + ", p99", unit: "ms"},
		control: row{work: work + " beside the hog, p99", unit: "ms"},
		factor:  row{work: work + ", neighbor/hog", unit: "×", atMost: 2},
	}
}

func (c *comparison) add(kind string, noisy, control float64) {
	c.noisy.add(kind, noisy)
	c.control.add(kind, control)
	c.factor.add(kind, noisy/control)
}

type victimResult struct {
	steadyResult
	cpu              []time.Duration // of the server and the neighbor's client, for each cpuSlice
	cores, memoryMiB float64
	stolen           time.Duration
	work             string // as the neighbor reports it
}

func (v victimResult) String() string {
	return fmt.Sprintf("p99 of sends %.2f ms, of timers %.2f ms, of the generator's delay %.2f ms; %.2f cores, %.0f MiB; steal %v; %s",
		v.sendP99, v.timerP99, v.lagP99, v.cores, v.memoryMiB, v.stolen, v.work)
}

func (c *contender) runVictim(t *testing.T, order neighborOrder) (got victimResult) {
	run := c.prepareLoad(t, victimRate, steadyPlan{window: order.Window, timers: victimRate, exact: true})
	client := startNeighborClient(t, order)
	peak := watchMemoryOf(c.pids)
	defer peak.end()
	run.beside = func() func() {
		pids := append([]int{client.cmd.Process.Pid}, c.pids...)
		cores, last := watchCores(t, pids...), cpuTime(t, pids)
		sample := func(time.Time) {
			used := cpuTime(t, pids)
			got.cpu, last = append(got.cpu, used-last), used
		}
		stop := every(cpuSlice, sample)
		stolen := stolenTime(t)
		client.begin(t)
		return func() {
			got.cores, got.stolen = cores(), stolenTime(t)-stolen
			stop()
			sample(time.Now())
			got.cpu = got.cpu[1:] // the first sample was taken at once
		}
	}
	got.steadyResult = run.offer(t, c.subject)
	got.work = client.finish(t)
	got.memoryMiB = mib(peak.max.Load())
	return got
}
