package replica

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/failover/election"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// The simulation runs a group through schedules of faults. Every decision is made by the product's own functions: those
// of this package, and of election, quorum and truncation. The simulation stands in for what surrounds them: sockets,
// goroutines, stores, the clock and raft. A seed determines a schedule and all that happens in it.

var (
	schedules = flag.Int("schedules", 4000, "number of simulated schedules")
	firstSeed = flag.Uint64("seed", 1, "seed of the first schedule; a single schedule prints its events")
)

// A scenario says how a schedule begins, what happens in it, and what must hold.
type scenario int

const (
	// oneStaysDead: a whole group of three meets any faults. It must then serve with one broker dead for good.
	oneStaysDead scenario = iota
	// growing: one of three brokers brings a log. Faults begin before the first election.
	growing
	// pair: two brokers, whose master may acknowledge alone.
	pair
	// powerCut: one broker of a whole group returns without the end of its log.
	powerCut
	// leaseOnly: without allAckInSyncStateSet messages may be lost, but two masters never acknowledge.
	leaseOnly
	// lostMajority: after any faults, two of three brokers and most or all controllers are lost.
	lostMajority
)

var scenarios = []scenario{oneStaysDead, oneStaysDead, oneStaysDead, growing, growing, pair, powerCut, leaseOnly, leaseOnly, lostMajority, lostMajority}

// A planted fault makes the simulation misuse one rule.
type planted int

const (
	nothingPlanted planted = iota
	leaseCountsFromTheAnswer
	setShrinksWithoutTheController
	slaveCutsToItsConfirmOffset
	setShrinksToTheMaster
	firstElectionDoesNotWait
	masterShowsItsTail
	recoveryKeepsLostMembers
	applicantsAreIgnored
)

// Times are in ms.
const (
	faultsLast   = 9_000
	recoveryTime = 15_000
)

// simulate runs one schedule. It returns the world with its violation, if any.
func simulate(seed uint64, fault planted, log func(string, ...any)) *world {
	w := &world{random: rand.New(rand.NewPCG(seed, 0)), planted: fault, log: log, leader: nobody}
	w.scenario = scenarios[seed%uint64(len(scenarios))]
	w.group = &election.Group{Name: "g", Members: map[int64]election.Member{}}
	w.note("scenario %d", w.scenario)
	w.begin()
	if w.scenario == oneStaysDead || w.scenario == powerCut || w.scenario == lostMajority {
		needsTwoCopies := func(b *simBroker) bool { return b.term != nil && b.term.quorum.Rules.KeepsSet() }
		w.expect("the group forms", func() bool {
			return w.whole() && len(w.acked) > 0 && slices.ContainsFunc(w.brokers, needsTwoCopies)
		})
	}

	w.lossPercent, w.latePercent = w.oneOf(0, 0, 3, 20), w.oneOf(0, 5, 25, 50)
	if w.scenario == powerCut {
		w.lossPercent, w.latePercent = 0, 0
		w.after(w.between(0, 2000), nil, w.cutPower)
	} else {
		for range w.between(1, 9) {
			w.after(w.between(0, faultsLast), nil, w.injectFault)
		}
	}
	if w.scenario == lostMajority {
		w.after(w.between(0, faultsLast), nil, w.rememberTable)
	}
	w.wait(faultsLast)
	if w.scenario == lostMajority && w.violation == "" {
		w.loseMajority()
	}

	w.repair()
	w.after(recoveryTime/3, nil, w.forceIfAllAreEmpty)
	before := w.acks
	w.expect("a master acknowledges again", func() bool { return w.acks > before+1 })
	if w.scenario != oneStaysDead {
		w.expect("all brokers are in sync again", w.whole)
	}
	return w
}

func (w *world) begin() {
	for i := range w.controllers {
		w.controllers[i] = &simController{w: w, process: process{host: maxBrokers + i}}
		w.controllers[i].start()
	}
	w.chooseLeader()
	w.brokers = make([]*simBroker, maxBrokers)
	if w.scenario == pair {
		w.brokers = w.brokers[:2]
	}
	for i := range w.brokers {
		b := newSimBroker(w, i)
		w.brokers[i] = b
		w.after(w.between(0, 1500), nil, b.start)
	}
	if w.scenario == growing {
		b := w.anyBroker()
		b.records = []record{w.newRecord(), w.newRecord(), w.newRecord()}
		b.published, w.acked = 3, b.records[:3:3]
	}
}

func (w *world) whole() bool { return len(w.group.InSync) == len(w.brokers) }

func (w *world) expect(what string, holds func() bool) {
	if !w.runUntil(w.now+recoveryTime, holds) {
		w.fail("no progress: waited in vain until %s", what)
	}
}

// injectFault begins a random fault, which ends by itself or with the repair. Many hit the master, or the broker that
// the last one has hit.
func (w *world) injectFault() {
	b, c := w.anyBroker(), w.controllers[w.random.IntN(len(w.controllers))]
	for _, other := range w.brokers {
		if other.running && other.role == Master && w.chance(50) {
			b = other
		}
	}
	if w.lastHit != nil && w.chance(40) {
		b = w.lastHit
	}
	w.lastHit = b
	lasts := w.between(50, w.oneOf(1000, 5000, 9000))
	kind := w.random.IntN(11)
	w.note("fault %d for %d ms, at %s or host %d", kind, lasts, b.address, c.host)
	switch kind {
	case 0, 1:
		b.crash(kind == 0)
		w.after(lasts, nil, func() { w.restart(b) })
	case 2:
		b.pausedUntil = max(b.pausedUntil, w.now+lasts)
	case 3:
		for host := range hosts {
			w.partition(b.host, host, lasts)
			w.partition(host, b.host, lasts)
		}
	case 4:
		for range w.between(1, 6) {
			w.partition(w.random.IntN(hosts), w.random.IntN(hosts), lasts)
		}
	case 5: // from the other brokers, or from the controllers
		fromBrokers := w.chance(50)
		for host := range hosts {
			if (host < maxBrokers) == fromBrokers {
				w.partition(b.host, host, lasts)
			}
		}
	case 6:
		c.crash()
		w.after(lasts, nil, c.start)
	case 7:
		c.pause(lasts)
	case 8:
		b.beginHandOver()
	case 9:
		b.disconnect()
	case 10:
		if w.scenario != leaseOnly { // a lease does not outlast its connection
			b.resetConnection(c)
		}
	}
}

func (w *world) cutPower() {
	b := w.anyBroker()
	b.crash(false)
	b.cut(max(1, b.end()-w.between(0, 5)))
	w.after(w.between(50, 6000), nil, b.start)
}

func (w *world) restart(b *simBroker) {
	if b != w.dead && !b.lost {
		b.start()
	}
}

// repair ends all faults. Messages that are on their way still arrive.
func (w *world) repair() {
	w.note("repair")
	w.lossPercent, w.latePercent = 0, 0
	w.cutUntil = [hosts][hosts]int64{}
	if w.scenario == oneStaysDead {
		w.dead = w.anyBroker()
		w.dead.crash(w.chance(50))
	}
	for _, b := range w.brokers {
		b.pausedUntil = 0
		w.restart(b)
	}
	for _, c := range w.controllers {
		c.pausedUntil = 0
		c.start()
	}
}

// forceIfAllAreEmpty is the operator's part. The controller cannot tell whether the brokers in sync have lost their
// logs or never had the group's first records, so it waits.
func (w *world) forceIfAllAreEmpty() {
	hasLog := func(b *simBroker) bool { return b.end() > 0 && slices.Contains(w.group.InSync, b.id) }
	if w.group.Master != election.NoMaster || len(w.acked) > 0 || slices.ContainsFunc(w.brokers, hasLog) {
		return
	}
	for _, b := range w.brokers {
		req := remoting.ElectMasterRequest{BrokerID: b.id, DesignateElect: true, Force: true}
		if w.leader != nobody && b.end() > 0 && w.controllers[w.leader].elect(req) == nil {
			return
		}
	}
}

// search runs n schedules on all processors, and returns the first violation that contains a text.
func search(first uint64, n int, fault planted, text string) (seed uint64, violation string) {
	var next atomic.Uint64
	var mu sync.Mutex
	await.Together(runtime.GOMAXPROCS(0), func(int) {
		for i := next.Add(1) - 1; i < uint64(n); i = next.Add(1) - 1 {
			if found := simulate(first+i, fault, nil).violation; found != "" && strings.Contains(found, text) {
				next.Store(uint64(n))
				mu.Lock()
				if violation == "" || first+i < seed {
					seed, violation = first+i, found
				}
				mu.Unlock()
			}
		}
	})
	return seed, violation
}

func TestSimulation_IsSafeAndMakesProgress(t *testing.T) {
	fixture.Large(t)
	if *schedules == 1 {
		simulate(*firstSeed, nothingPlanted, t.Logf)
	}
	seed, violation := search(*firstSeed, *schedules, nothingPlanted, "")
	require.Equal(t, violation, "", "%s\nto see the events: go test ./broker/replica -run IsSafe -schedules 1 -seed %d", violation, seed)
}

func TestSimulation_RepeatsItself(t *testing.T) {
	run := func(seed uint64) string {
		var events strings.Builder
		w := simulate(seed, nothingPlanted, func(format string, args ...any) { fmt.Fprintf(&events, format+"\n", args...) })
		return fmt.Sprint(events.String(), w.now, w.scheduled, w.acked, w.random.Uint64())
	}
	seen := map[string]bool{}
	for seed := range uint64(200) {
		first := run(seed)
		require.Equal(t, run(seed), first, seed)
		require.False(t, seen[first], "seed %d gives two runs, or that of another seed", seed)
		seen[first] = true
	}
}

func TestSimulation_FindsPlantedFaults(t *testing.T) {
	for fault, want := range map[planted]string{
		leaseCountsFromTheAnswer:       "two masters",
		setShrinksWithoutTheController: "lost",
		slaveCutsToItsConfirmOffset:    "cuts an acknowledged record",
		setShrinksToTheMaster:          "no progress",
		firstElectionDoesNotWait:       "lost",
		masterShowsItsTail:             "taken back",
		recoveryKeepsLostMembers:       "a lost broker follows",
		applicantsAreIgnored:           "lost",
	} {
		seed, violation := search(1, 50_000, fault, want)
		t.Logf("fault %d, seed %d: %s", fault, seed, violation)
		assert.True(t, violation != "", "fault %d: want a violation with %q", fault, want)
		assert.Equal(t, simulate(seed, nothingPlanted, nil).violation, "", "seed %d fails without a planted fault", seed)
	}
}
