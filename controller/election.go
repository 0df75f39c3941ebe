package controller

import (
	"cmp"
	"slices"

	"github.com/wheelmq/wheelmq/remoting"
)

// byController is the broker id of an election that no broker asked for.
const byController = -1

// needsElection reports whether an election by the controller would change the group.
//
// A master stays if the whole group is silent: then it is more likely the controller that is cut off.
func (g *group) needsElection(v view, unclean bool) bool {
	if g.Master == noMaster {
		return g.MasterEpoch > 0 && len(g.candidates(v, unclean)) > 0
	}
	return !v[g.Master].leased && (v[g.Master].closed || len(v.living(g.ids())) > 0)
}

// candidates returns the brokers that may become master, the best first. It returns none while a member of the in-sync
// set may be about to report a longer log, or is away while the logs of all others have shrunk.
func (g *group) candidates(v view, unclean bool) []int64 {
	if slices.ContainsFunc(g.InSync, func(id int64) bool { return v[id].expected }) {
		return nil
	}
	ids := v.living(g.InSync)
	if len(ids) == 0 && unclean {
		ids = v.living(g.ids())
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

func (g *group) choose(req *remoting.ElectMasterRequest, v view, unclean bool) int64 {
	switch id := req.BrokerID; {
	case g.MasterEpoch == 0 && g.has(id):
		return id
	case req.DesignateElect && v[id].alive && (unclean || slices.Contains(g.InSync, id)):
		return id
	case req.DesignateElect:
		return noMaster
	case v[g.Master].leased:
		return g.Master
	}
	return cmp.Or(g.candidates(v, unclean)...)
}

// elect holds an election. One by the controller that finds nobody still deposes the dead master.
func (g *group) elect(req *remoting.ElectMasterRequest, v view, unclean bool) error {
	if !g.exists() {
		return g.unknown(remoting.ControllerBrokerNeedToBeRegistered)
	}
	winner := g.choose(req, v, unclean)
	switch {
	case winner == noMaster && (req.BrokerID != byController || req.DesignateElect):
		return remoting.Errorf(remoting.ControllerElectMasterFailed,
			"only a living member of the in-sync set %v can become master of %s", g.InSync, g.Name)
	case winner == noMaster:
		if g.Master != noMaster {
			g.setMaster(noMaster)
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
