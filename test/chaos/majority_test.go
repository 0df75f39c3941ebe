package chaos

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/test/ha/group"
)

// lostMajorities follow "Lost controllers" in docs/runbooks/no-master.md. The survivor is in sync, so nothing may be lost.
var lostMajorities = []fault{
	{"lost majority: the master survives", func(r *run) {
		r.wipeAll(r.loseAllBut(r.master))
		r.recoverControllers()
	}},
	{"lost majority: a slave survives, and is restarted", func(r *run) {
		r.wipeAll(r.loseAllBut(r.slave))
		r.kill(r.slave)
		r.slave.Start()
		r.slave.AwaitPort()
		r.recoverControllers()
	}},
	{"lost majority: the replacements start first", func(r *run) {
		lost := r.loseAllBut(r.slave)
		r.wipeAll(lost)
		for _, n := range lost {
			n.Start()
		}
		r.hold()
		r.recoverControllers()
	}},
	{"lost majority: the lost servers return late", func(r *run) {
		lost := r.loseAllBut(r.slave)
		if len(r.Controllers) == 1 {
			r.wipe(r.Controllers[0]) // with its state it would never have been lost
		}
		r.recoverControllers()
		for _, n := range lost {
			n.Start()
		}
		r.awaitRejection(group.Without(r.Brokers, r.slave))
		r.hold()
		for _, b := range group.Without(r.Brokers, r.slave) { // one at a time, because each may take a controller with it
			r.kill(b)
			r.wipe(b)
			b.Start()
			r.AwaitMember(b)
		}
	}},
}

// loseAllBut kills the group's other brokers, and all controllers but one. If there is only one, it is lost too.
func (r *run) loseAllBut(survivor *group.Node) (lost []*group.Node) {
	if r.shape.combined { // as in the manual; otherwise the survivor accepts sends until its replacements register
		r.awaitCommand("config", "set", "totalReplicas=3", "--broker", r.BrokerName)
	}
	// From the next acknowledgment on, the survivor has every message, even if a stall has just taken it out of the in-sync set.
	r.kill(r.otherSlave)
	r.load.AwaitSends(5)
	lost = group.Without(r.Brokers, survivor)
	switch {
	case len(r.Controllers) == 1:
		lost = append(lost, r.Controllers[0])
	case !r.shape.combined:
		lost = append(lost, group.Without(r.Controllers, r.Controllers[r.random.IntN(len(r.Controllers))])...)
	}
	r.kill(lost...)
	return lost
}

func (r *run) wipeAll(nodes []*group.Node) {
	for _, n := range nodes {
		r.wipe(n)
	}
}

func (r *run) recoverControllers() {
	if len(r.Controllers) == 1 {
		r.Controllers[0].Start()
	}
	// The command is repeated until the controller has heard of the survivor, and the survivor has opened its store.
	r.Await("the recovery", func() error {
		out, err := r.TryWheelMQ("controller", "recover", "--yes", "--json", "-a", r.master.Conf["controllerAddr"])
		var plan struct{ Changes []struct{ Name string } }
		if err == nil {
			err = json.Unmarshal([]byte(out), &plan)
		}
		if err == nil && len(plan.Changes) == 0 {
			err = fmt.Errorf("it has changed no broker group: %s", out)
		}
		return err
	})
}

// awaitRejection waits until the controllers report that brokers run, but are no members.
func (r *run) awaitRejection(brokers []*group.Node) {
	r.Await("the rejection of the former members", func() error {
		out, err := r.TryWheelMQ("controller", "export", "-a", r.master.Conf["controllerAddr"])
		var groups map[string]struct{ WheelmqRejected []string }
		if err == nil {
			err = json.Unmarshal([]byte(out), &groups)
		}
		accepted := func(n *group.Node) bool { return !slices.Contains(groups[r.BrokerName].WheelmqRejected, n.Addr) }
		if err == nil && slices.ContainsFunc(brokers, accepted) {
			err = fmt.Errorf("the controllers say %s", out)
		}
		return err
	})
}
