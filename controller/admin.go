package controller

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/controller/consensus"
	"github.com/wheelmq/wheelmq/internal/failover/election"
	"github.com/wheelmq/wheelmq/remoting"
)

func (c *Controller) metadata(ex *remoting.Exchange) error {
	address := func(p consensus.Peer) string {
		if strings.HasPrefix(p.Addr, ":") { // a lone controller without a configured address
			return ex.Conn.LocalAddr().String()
		}
		return p.Addr
	}
	leader := c.node().Leader()
	_, leads := c.node().Term()
	if leader.ID == c.peers.Self.ID && !leads {
		// Raft has chosen this controller, but its term has not begun. A client would take it for another one.
		leader = consensus.Peer{}
	}
	meta := remoting.ControllerMetadata{Group: c.peers.Name, LeaderID: leader.ID, LeaderAddress: address(leader), IsLeader: leads}
	for _, p := range c.node().Peers() {
		meta.Peers += p.ID + ":" + address(p) + ";"
	}
	return fill(&ex.Reply, &meta, nil)
}

// syncStateData describes the named groups, or all if none is named.
func (c *Controller) syncStateData(ex *remoting.Exchange) error {
	var names []string
	if len(ex.Req.Body) > 0 {
		if err := decodeBody(ex, &names); err != nil {
			return err
		}
	}
	slices.Sort(names)
	infos := make(map[string]remoting.ReplicasInfo)
	err := c.asLeader(func(term consensus.Term) (bool, error) {
		for _, g := range c.table.all() {
			if _, named := slices.BinarySearch(names, g.Name); named || len(names) == 0 {
				infos[g.Name] = g.Describe(c.view(g, term))
			}
		}
		return false, nil
	})
	if err != nil {
		return err
	}
	for _, b := range c.rejected() {
		if info, ok := infos[b.BrokerName]; ok {
			info.Rejected = append(info.Rejected, b.BrokerAddr)
			infos[b.BrokerName] = info
		}
	}
	return fill(&ex.Reply, nil, remoting.BrokerReplicasInfo{ReplicasInfoTable: infos})
}

func (c *Controller) clean(_ *remoting.Exchange, req *remoting.CleanBrokerDataRequest) error {
	_, err := c.decide(req.BrokerName, func(g *election.Group, v election.View) error { return g.Clean(req, v) })
	return err
}

func (c *Controller) importGroup(ex *remoting.Exchange, req *remoting.BrokerGroup) error {
	var info remoting.ReplicasInfo
	if err := decodeBody(ex, &info); err != nil {
		return err
	}
	_, err := c.decide(req.BrokerName, func(g *election.Group, _ election.View) error { return g.Adopt(info) })
	return err
}

func (c *Controller) changePeer(_ *remoting.Exchange, req *remoting.ChangePeerRequest) (err error) {
	if _, leads := c.node().Term(); !leads {
		return remoting.Errorf(remoting.ControllerNotLeader, "%v", consensus.ErrNotLeader)
	}
	if req.Address == "" {
		err = c.node().Remove(req.ID)
	} else {
		err = c.node().Add(consensus.Peer{ID: req.ID, Addr: req.Address})
	}
	if err != nil {
		return remoting.Errorf(remoting.SystemError, "%v", err)
	}
	c.opts.Log.WithField("controllers", c.node().Peers()).Info("controller membership changed")
	return nil
}

// switches returns the keys that can change at run time.
func (c *Controller) switches() map[string]*atomic.Bool {
	return map[string]*atomic.Bool{"enableElectUncleanMaster": &c.unclean, "notifyBrokerRoleChanged": &c.notifies}
}

func (c *Controller) getConfig(ex *remoting.Exchange) error {
	values := c.opts.Config.ControllerSettings()
	for key, on := range c.switches() {
		values[key] = strconv.FormatBool(on.Load())
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		ex.Reply.Body = fmt.Appendf(ex.Reply.Body, "%s=%s\n", key, values[key])
	}
	return nil
}

// updateConfig applies all pairs of the body or none.
func (c *Controller) updateConfig(ex *remoting.Exchange) error {
	pairs, err := config.ParseProperties(string(ex.Req.Body))
	if err != nil {
		return remoting.Errorf(remoting.InvalidParameter, "the body: %v", err)
	}
	switches := c.switches()
	for _, p := range pairs {
		if switches[p.Key] == nil || (p.Value != "true" && p.Value != "false") {
			return remoting.Errorf(remoting.InvalidParameter, "nothing is changed: %.64q: only %v can be set, to true or false",
				p.Key, slices.Sorted(maps.Keys(switches)))
		}
	}
	for _, p := range pairs {
		switches[p.Key].Store(p.Value == "true")
		c.opts.Log.WithField(p.Key, p.Value).Info("configuration changed until the next start")
	}
	return nil
}
