package replica

import (
	"time"

	controller "github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/internal/failover/election"
	"github.com/wheelmq/wheelmq/remoting"
)

// A simController stands in for controller.Controller around the rules of package election.
type simController struct {
	process
	w          *world
	liveness   *election.Liveness
	leadsSince time.Time
}

// A simConn is a broker's connection to a controller.
type simConn struct {
	id     uint64
	starts int  // of the controller
	closed bool // at the controller
	// Messages are numbered when they are sent.
	sent, heard int
}

func (c *simController) start() {
	if !c.running {
		c.running, c.liveness = true, election.NewLiveness()
		c.starts++
		c.tick()
	}
}

func (c *simController) crash() {
	c.running = false
	for _, b := range c.w.brokers {
		c.w.send(&c.process, &b.process, b.dropLease)
	}
	c.resign()
}

func (c *simController) pause(ms int64) {
	c.pausedUntil = max(c.pausedUntil, c.w.now+ms)
	if c.w.chance(60) {
		c.resign()
	}
}

func (c *simController) leads() bool { return c.w.leader == c.host-maxBrokers }

func (c *simController) resign() {
	if c.leads() {
		c.w.leader = nobody
		c.w.after(c.w.between(100, 2000), nil, c.w.chooseLeader)
	}
}

func (w *world) chooseLeader() {
	i := w.random.IntN(len(w.controllers))
	if c := w.controllers[i]; c.running && c.pausedUntil <= w.now {
		w.note("host %d leads the controllers", c.host)
		w.leader, c.leadsSince = i, w.time()
	} else {
		w.after(200, nil, w.chooseLeader)
	}
}

func (c *simController) tick() {
	c.w.after(tick, &c.process, c.tick)
	c.scan()
}

func (c *simController) view() election.View {
	return c.liveness.View(c.w.group, c.leadsSince, c.w.time())
}

func (c *simController) scan() {
	if !c.leads() {
		c.liveness.Retain(func(string, int64) bool { return true }, c.w.time())
	} else if c.w.group.NeedsElection(c.view(), false) {
		_ = c.elect(remoting.ElectMasterRequest{BrokerID: election.ByController}) // it may find nobody
	}
}

func (c *simController) connClosed(conn *simConn) {
	conn.closed = true
	if c.liveness.ConnClosed(conn.id, c.w.time()) {
		c.scan()
	}
}

func (c *simController) elect(req remoting.ElectMasterRequest) error {
	w, g := c.w, c.w.group
	for _, b := range w.brokers {
		if b.running && b.pausedUntil <= w.now && g.Members[b.id].Address == b.address && w.chance(70) { // the canvass
			log := remoting.EpochCache{MaxOffset: b.end(), EpochList: []remoting.EpochEntry{{Epoch: b.logEpoch()}}}
			c.liveness.Answered(g.Name, b.id, log, w.time())
		}
	}
	before := g.MasterEpoch
	err := g.Elect(&req, c.view(), false)
	if g.MasterEpoch != before {
		w.note("elected %q in epoch %d with %v", g.Members[g.Master].Address, g.MasterEpoch, g.InSync)
		for _, b := range w.brokers {
			w.send(&c.process, &b.process, b.round)
		}
	}
	if controller.Code(err) == remoting.ControllerMasterStillExist {
		return nil
	}
	return err
}

// claim gives a broker an id, or the one that it has claimed before.
func (c *simController) claim(address string) (int64, error) {
	g := c.w.group
	for id, m := range g.Members {
		if m.Address == address {
			return id, nil
		}
	}
	id := g.LastID + 1
	return id, g.ApplyID(&remoting.ApplyBrokerIDRequest{BrokerID: id, CheckCode: address})
}

func (w *world) holds(b *remoting.BrokerIdentity) bool {
	return w.group.Members[b.BrokerID].Address == b.BrokerAddr
}

func (c *simController) heartbeat(h remoting.ControllerHeartbeatRequest, joined bool, conn *simConn) {
	if joined && c.w.holds(&h.BrokerIdentity) {
		c.liveness.Beat(h, conn.id, c.w.time())
	} else if h.BrokerID != 0 && c.w.planted != applicantsAreIgnored {
		c.liveness.Apply(h, c.w.time())
	}
}

func (c *simController) state() controller.State {
	return controller.State{MasterInfo: c.w.group.MasterInfo(), SyncStateSet: c.w.group.InSync}
}
