package chaos

import (
	"time"

	"github.com/wheelmq/wheelmq/test/ha/group"
)

// groupFaults hit a cluster of two groups.
var groupFaults = []fault{
	{"two groups: the first master is killed", lasting(func(r *run) { r.kill(r.master) })},
	{"two groups: the first master is cut off", lasting(func(r *run) { r.Cut(r.master.Host, r.servers()...) })},
	{"two groups: the second master is killed", func(r *run) { r.kill(r.secondMaster()); r.hold() }},
	{"two groups: the second master freezes", func(r *run) { r.secondMaster().Freeze(); r.hold() }},
	{"two groups: both masters are killed", func(r *run) { r.kill(r.secondMaster(), r.master); r.hold() }},
	{"two groups: the masters lose each other", func(r *run) { r.Cut(r.master.Host, r.secondMaster().Host); r.hold() }},
	{"two groups: the second is down, and the first fails over", func(r *run) { r.kill(r.second.Brokers...); killMaster(r) }},
}

// drains empty the second group into the first. Calling the drain off afterwards moves the keys back.
var drains = []fault{
	{"drain: the source is killed", draining(func(r *run, source *group.Node) { r.kill(source) })},
	{"drain: the target is killed", draining(func(r *run, _ *group.Node) { r.kill(r.master) })},
	{"drain: both are killed", draining(func(r *run, source *group.Node) { r.kill(source, r.master) })},
	{"drain: the source freezes", draining(func(_ *run, source *group.Node) { source.Freeze() })},
	{"drain: the source loses power", draining(func(r *run, source *group.Node) { r.cutPower(source) })},
	{"drain: the target's answers vanish, then the source is killed", draining(func(r *run, source *group.Node) {
		r.Drop(r.master.Host, source.Host)
		r.pause(time.Second)
		r.kill(source)
	})},
	{"drain: the target loses its slaves, then it is killed", draining(func(r *run, _ *group.Node) {
		r.Cut(r.master.Host, r.slave.Host, r.otherSlave.Host)
		r.pause(time.Second)
		r.kill(r.master)
	})},
	{"drain: called off, and the source is killed", func(r *run) {
		source := r.secondMaster()
		r.awaitCommand("drain", r.second.BrokerName)
		r.awaitCommand("drain", r.second.BrokerName, "--cancel")
		r.pause(300 * time.Millisecond)
		r.kill(source)
		r.hold()
	}},
}

// draining returns a round that brings a fault early in a drain.
func draining(bring func(r *run, source *group.Node)) func(*run) {
	return func(r *run) {
		source := r.secondMaster()
		r.load.Stock(source, 1000)
		r.awaitCommand("drain", r.second.BrokerName, "--detach")
		r.pause([]time.Duration{time.Millisecond, 30 * time.Millisecond, 300 * time.Millisecond}[r.random.IntN(3)])
		bring(r, source)
		r.hold()
		r.repair()
		r.awaitCommand("drain", r.second.BrokerName)
		r.awaitCommand("drain", r.second.BrokerName, "--cancel")
	}
}

func (r *run) secondMaster() *group.Node { return r.second.AwaitInSync() }
