package election

import (
	"maps"
	"math"

	"github.com/wheelmq/wheelmq/internal/failover/recovery"
	"github.com/wheelmq/wheelmq/remoting"
)

// Recover makes a surviving broker the master, whatever the in-sync set says.
//
// The removed members may return, alone or with the lost controllers, and may have gone on meanwhile. Three rules keep them
// from harm. No later broker gets their ids, so they are rejected instead of cutting their logs to the new master's. The
// epoch jumps, so one that still runs as a master steps down at its next poll. And the epoch is unclean, so the master expects
// consumers that have read beyond its log.
func (g *Group) Recover(c *recovery.Change) error {
	master := c.Master
	if master.Log == nil || int64(max(g.MasterEpoch, g.InSyncEpoch, master.Log.Epoch)) > math.MaxInt32-2*recovery.EpochGap {
		return remoting.Errorf(remoting.ControllerInvalidRequest, "expected the epoch of the new master of %s", g.Name)
	}
	if c.Epoch != g.MasterEpoch {
		return remoting.Errorf(remoting.ControllerFencedMasterEpoch, "%s has had an election since the survey", g.Name)
	}
	next := *g
	next.Members = make(map[int64]Member)
	if len(c.Adopted) == 0 { // otherwise also the brokers that have joined since the survey have another log
		maps.Copy(next.Members, g.Members)
	}
	for _, b := range c.Removed {
		delete(next.Members, b.ID)
	}
	for _, b := range c.Adopted {
		if err := g.admit(c.Cluster, b.Address); err != nil {
			return err
		}
		if b.ID < 1 || b.ID > math.MaxInt32/2 || len(next.Members) >= maxMembers {
			return remoting.Errorf(remoting.ControllerInvalidRequest, "expected at most %d broker ids above 0", maxMembers)
		}
		next.Cluster, next.Members[b.ID] = c.Cluster, Member{Address: b.Address}
		next.LastID = max(next.LastID, b.ID)
	}
	next.LastID += maxMembers // the lost controllers may have given out more ids
	if !next.Has(master.ID) {
		return remoting.Errorf(remoting.ControllerInvalidRequest, "%s has no broker %d", g.Name, master.ID)
	}
	next.Master, next.MasterEpoch = master.ID, max(g.MasterEpoch, master.Log.Epoch)+recovery.EpochGap
	next.InSync, next.InSyncEpoch = []int64{master.ID}, g.InSyncEpoch+recovery.EpochGap
	if len(c.Removed)+len(c.Adopted) > 0 {
		next.UncleanEpoch = next.MasterEpoch
	}
	*g = next
	return nil
}
