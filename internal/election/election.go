// Package election holds the rules of a controller: who belongs to a group of brokers, who lives, and who becomes its
// master. It knows no socket and no clock; package controller feeds it and replicates its results.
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
// A master stays if the whole group is silent: then it is more likely the controller that is cut off.
func (g *Group) NeedsElection(v View, unclean bool) bool {
	if g.Master == NoMaster {
		return g.MasterEpoch > 0 && len(g.Candidates(v, unclean)) > 0
	}
	return !v[g.Master].leased && (v[g.Master].closed || len(v.Living(g.IDs())) > 0)
}

// Candidates returns the brokers that may become master, the best first. It returns none while a member of the in-sync
// set may be about to report a longer log, or is away while the logs of all others have shrunk.
func (g *Group) Candidates(v View, unclean bool) []int64 {
	if slices.ContainsFunc(g.InSync, func(id int64) bool { return v[id].expected }) {
		return nil
	}
	ids := v.Living(g.InSync)
	if len(ids) == 0 && unclean {
		ids = v.Living(g.IDs())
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

func (g *Group) choose(req *remoting.ElectMasterRequest, v View, unclean bool) int64 {
	switch id := req.BrokerID; {
	case g.MasterEpoch == 0 && g.Has(id):
		return id
	case req.DesignateElect && v[id].alive && (unclean || slices.Contains(g.InSync, id)):
		return id
	case req.DesignateElect:
		return NoMaster
	case v[g.Master].leased:
		return g.Master
	}
	return cmp.Or(g.Candidates(v, unclean)...)
}

// Elect holds an election. One by the controller that finds nobody still deposes the dead master.
func (g *Group) Elect(req *remoting.ElectMasterRequest, v View, unclean bool) error {
	if !g.Exists() {
		return g.Unknown(remoting.ControllerBrokerNeedToBeRegistered)
	}
	winner := g.choose(req, v, unclean)
	switch {
	case winner == NoMaster && (req.BrokerID != ByController || req.DesignateElect):
		return remoting.Errorf(remoting.ControllerElectMasterFailed,
			"only a living member of the in-sync set %v can become master of %s", g.InSync, g.Name)
	case winner == NoMaster:
		if g.Master != NoMaster {
			g.setMaster(NoMaster)
		}
		return remoting.Errorf(remoting.ControllerMasterNotAvailable, "%s waits for one of the brokers %v", g.Name, g.InSync)
	case winner == g.Master:
		return remoting.Errorf(remoting.ControllerMasterStillExist, "broker %d is still the master of %s", winner, g.Name)
	}
	// The logs have later epochs than the group if a controller has lost its state.
	for _, s := range v {
		g.MasterEpoch = max(g.MasterEpoch, s.epoch)
	}
	g.setMaster(winner)
	g.setInSync([]int64{winner})
	return nil
}
