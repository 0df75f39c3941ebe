package chaos

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/test/ha/group"
	"github.com/wheelmq/wheelmq/test/ha/history"
	"github.com/wheelmq/wheelmq/test/ha/traffic"
	"github.com/wheelmq/wheelmq/test/peer"
)

// far is beyond the two hours up to which timers stay in the log, plus the largest clock step. Such timers wait through
// all rounds, until the last step of the clocks brings them.
const far = 4 * time.Hour

// run is the life of one group.
type run struct {
	*group.Group
	t        *testing.T
	random   *rand.Rand
	load     *traffic.Traffic
	clocks   *clocks
	restarts []time.Time

	// The roles at the start of the round.
	master, slave, otherSlave, controller *group.Node
}

// startRun starts a group with the default settings of replication. Every fourth has three controllers, every
// third SYNC_FLUSH, and every fifth a relay and consumers of the official Go client.
func startRun(t *testing.T, seed uint64, binary string) *run {
	t.Helper()
	opts := group.Options{NameServer: peer.Ours, Controllers: 1, Binary: binary, DiskMegabytes: 96, Relay: seed%5 == 0}
	if seed%4 == 0 {
		opts.Controllers = 3
	}
	conf := traffic.Conf()
	conf["cleanResourceInterval"] = "1000"
	if seed%3 == 0 {
		conf["flushDiskType"] = "SYNC_FLUSH"
	}
	r := &run{Group: group.Start(t, opts), t: t, random: rand.New(rand.NewPCG(seed, 3)), clocks: newClocks(t)}
	r.StartBrokers(conf, traffic.SetUp(t), peer.Ours, peer.Ours, peer.Ours)
	r.load = traffic.Start(t, r.Group, traffic.Options{Seed: seed, Far: far, GoClient: opts.Relay})
	return r
}

// play runs one round for each fault and checks the result.
func (r *run) play(faults []fault) (report history.Report) {
	for _, f := range faults {
		r.awaitHealth()
		r.t.Logf("%s %s (master %s, slave %s)", time.Now().Format(history.TimeFormat), f.name, r.master, r.slave)
		f.bring(r)
		r.repair()
		family, _, _ := strings.Cut(f.name, ":")
		report.Count("rounds", 1)
		report.Count("rounds: "+family, 1)
	}
	r.awaitHealth()
	r.load.Drain()
	for _, b := range r.Brokers {
		r.clocks.step(b, far)
	}
	h := r.load.Finish(r.AwaitWhole)
	h.Steps, h.Restarts = r.clocks.steps, r.restarts
	report.Add(history.Check(h, history.Allowances{}))
	for _, b := range r.Brokers {
		b.Stop()
		r.WheelMQ("store", "check", b.Store)
	}
	return report
}

// awaitHealth waits for a group that is whole and serves, and notes the roles.
func (r *run) awaitHealth() {
	r.t.Helper()
	r.load.AwaitSends(1 + r.random.IntN(50))
	r.master, r.controller = r.AwaitWhole(), r.Leader()
	slaves, i := group.Without(r.Brokers, r.master), r.random.IntN(2)
	r.slave, r.otherSlave = slaves[i], slaves[1-i]
}

// repair ends every fault. The servers return in random order.
func (r *run) repair() {
	r.Heal()
	nodes := r.Nodes()
	for _, i := range r.random.Perm(len(nodes)) {
		n := nodes[i]
		r.clocks.step(n, 0)
		n.Disk.Free()
		n.Thaw()
		n.Start()
	}
}

func (r *run) kill(nodes ...*group.Node) {
	for _, n := range nodes {
		n.Kill()
	}
	if slices.Contains(nodes, r.master) {
		r.restarts = append(r.restarts, time.Now())
	}
}

// pause waits for a random time up to a limit.
func (r *run) pause(limit time.Duration) { time.Sleep(time.Duration(r.random.Int64N(int64(limit)))) }

// hold keeps a fault for a time around the group's timeouts of three seconds.
func (r *run) hold() {
	time.Sleep(2 * time.Second)
	r.pause(3 * time.Second)
}

// holdForSuccessor keeps a fault until another master has served for a moment. It does not insist on one: on a
// machine that stalls, the slaves may have left the in-sync set just before.
func (r *run) holdForSuccessor() {
	other := func(s history.Send) bool { return s.Broker != r.master.Addr }
	for since := time.Now(); !slices.ContainsFunc(r.load.Served(since), other); time.Sleep(50 * time.Millisecond) {
		if time.Since(since) > 8*time.Second {
			r.t.Log("no other master took over")
			break
		}
	}
	r.pause(1500 * time.Millisecond)
}
