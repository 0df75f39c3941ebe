package election

import (
	"cmp"
	"slices"

	"github.com/wheelmq/wheelmq/remoting"
)

// ByController is the broker id of an election that no broker asked for.
const ByController = -1

// NeedsElection reports whether an election by the controller would change the group.
//
// A master stays if the whole group is silent: more likely the controller itself is isolated.
func (g *Group) NeedsElection(v View, unclean bool) bool {
	if g.Master == NoMaster {
		return g.MasterEpoch > 0 && len(g.Candidates(v, unclean)) > 0
	}
	return !v[g.Master].leased && (v[g.Master].closed || len(v.Living(g.IDs())) > 0)
}

// electable returns the living brokers among ids. An empty log disqualifies, unless the group is known to have no messages.
func (g *Group) electable(ids []int64, v View) []int64 {
	ids = slices.DeleteFunc(slices.Clone(ids), func(id int64) bool { return v[id].rival != "" })
	for id, s := range v {
		if member := slices.Contains(g.InSync, id); (s.confirmed && (s.alive || member)) || (s.unheard && member) {
			return slices.DeleteFunc(v.Living(ids), func(id int64) bool { return v[id].maxOffset == 0 })
		}
	}
	return v.Living(ids)
}

// LooksEmpty reports whether a broker lives and has last reported an empty log.
func (v View) LooksEmpty(id int64) bool { return v[id].alive && v[id].maxOffset == 0 }

// latest returns the broker among ids with the latest log, or preferred if no log is ahead of preferred's.
func (v View) latest(ids []int64, preferred int64) int64 {
	for _, id := range ids {
		if v[id].ahead(v[preferred]) {
			preferred = id
		}
	}
	return preferred
}

// Candidates returns the brokers that may become master, the best first. It returns none while a member of the in-sync
// set may be about to report a longer log, or is away while the logs of all others have shrunk.
func (g *Group) Candidates(v View, unclean bool) []int64 {
	if slices.ContainsFunc(g.InSync, func(id int64) bool { return v[id].expected }) {
		return nil
	}
	ids := g.electable(g.InSync, v)
	if len(ids) == 0 && unclean {
		ids = g.electable(g.IDs(), v)
	}
	whole := slices.DeleteFunc(slices.Clone(ids), func(id int64) bool { return v[id].shrunk })
	if len(whole) == 0 && len(ids) < len(g.InSync) && !unclean {
		return nil
	}
	slices.SortStableFunc(ids, func(i, j int64) int {
		a, b := v[i], v[j]
		if a.answered != b.answered && len(whole) == len(ids) {
			if a.answered {
				return -1
			}
			return 1
		}
		return cmp.Or(cmp.Compare(b.epoch, a.epoch), cmp.Compare(b.maxOffset, a.maxOffset), cmp.Compare(a.priority, b.priority))
	})
	return ids
}

// checkLog refuses to make a broker the first master, or master by force, while another broker has more of the log.
// A forced election that replaces a master is not checked.
func (g *Group) checkLog(req *remoting.ElectMasterRequest, v View) error {
	id := req.BrokerID
	switch latest := v.latest(g.IDs(), id); {
	case g.MasterEpoch == 0 && !req.Force && v[latest].rival != "":
		return remoting.Errorf(remoting.ControllerMasterNotAvailable,
			"no empty broker is elected for %s, because the broker at %s has messages and is not a member", g.Name, v[latest].rival)
	case req.Force && g.Master != NoMaster:
		// The broker's log differs from the master's, so the lengths cannot be compared.
	case req.Force:
		id = v.latest(v.Living(g.IDs()), id)
	case g.MasterEpoch == 0 && (req.DesignateElect || !v[latest].alive):
		id = latest
	}
	if id == req.BrokerID || !g.Has(req.BrokerID) {
		return nil
	}
	return remoting.Errorf(remoting.ControllerElectMasterFailed,
		"broker %d at %s has a longer commit log for %s", id, g.Members[id].Address, g.Name)
}

func (g *Group) choose(req *remoting.ElectMasterRequest, v View, unclean bool) int64 {
	switch id := req.BrokerID; {
	case req.Force && v[id].alive:
		return id
	case g.MasterEpoch == 0 && g.Has(id):
		return v.latest(g.IDs(), id)
	case req.DesignateElect && slices.Contains(g.electable(g.IDs(), v), id) && (unclean || slices.Contains(g.InSync, id)):
		return id
	case req.DesignateElect:
		return NoMaster
	case v[g.Master].leased:
		return g.Master
	}
	return cmp.Or(g.Candidates(v, unclean)...)
}

// keepsSet reports whether a new master needs a slave for its first acknowledgement. A broker that has returned with
// an empty disk has two ids, and counts once.
func (g *Group) keepsSet(master sign) bool {
	addrs := make(map[string]bool)
	for _, m := range g.Members {
		addrs[m.Address] = true
	}
	return master.keepsSetFrom > 0 && len(addrs) >= int(master.keepsSetFrom)
}

// Elect holds an election. If the controller's own election finds no winner, the dead master is still deposed.
func (g *Group) Elect(req *remoting.ElectMasterRequest, v View, unclean bool) error {
	if !g.Exists() {
		return g.Unknown(remoting.ControllerBrokerNeedToBeRegistered)
	}
	if err := g.checkLog(req, v); err != nil {
		return err
	}
	winner := g.choose(req, v, unclean)
	switch {
	case winner == NoMaster && (req.BrokerID != ByController || req.DesignateElect):
		return remoting.Errorf(remoting.ControllerElectMasterFailed,
			"only a live member of the in-sync set %v can become master of %s", g.InSync, g.Name)
	case winner == NoMaster:
		if g.Master != NoMaster {
			g.setMaster(NoMaster)
		}
		return remoting.Errorf(remoting.ControllerMasterNotAvailable, "%s is waiting for one of the brokers %v", g.Name, g.InSync)
	case winner == g.Master:
		return remoting.Errorf(remoting.ControllerMasterStillExist, "broker %d is still the master of %s", winner, g.Name)
	}
	outsider := g.MasterEpoch > 0 && !slices.Contains(g.InSync, winner)
	// The logs have later epochs than the group if a controller has lost its state.
	for _, s := range v {
		g.MasterEpoch = max(g.MasterEpoch, s.epoch)
	}
	g.setMaster(winner)
	if outsider {
		g.UncleanEpoch = g.MasterEpoch
	}
	g.MasterTimeoutMs = v[winner].timeoutMs
	if g.keepsSet(v[winner]) && slices.Contains(g.InSync, winner) && !req.Force {
		g.setInSync(g.InSync) // the others can take over if the winner dies before they have connected
	} else {
		g.setInSync([]int64{winner})
	}
	return nil
}
