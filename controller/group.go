package controller

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/remoting"
)

// Limits of what a broker may register.
const (
	maxMembers = 64
	maxText    = 300 // bytes of a name, an address or a check code
)

// noMaster is no broker's id.
const noMaster = 0

// A group is the replicated state of one broker name. One without members does not exist. Its methods are the rules of
// RocketMQ's controller; they know no clock and no network, and change nothing when they refuse.
type group struct {
	Name        string           `json:"name"`
	Cluster     string           `json:"cluster"`
	Members     map[int64]member `json:"members"`
	LastID      int64            `json:"lastId"`
	Master      int64            `json:"master"`
	MasterEpoch int32            `json:"masterEpoch"` // 0 before the first election
	InSync      []int64          `json:"inSync"`      // sorted; replaced, never modified
	InSyncEpoch int32            `json:"inSyncEpoch"`
}

type member struct {
	Address   string `json:"address"`
	CheckCode string `json:"checkCode"`
}

func (g *group) exists() bool { return len(g.Members) > 0 }

func (g *group) has(id int64) bool {
	_, ok := g.Members[id]
	return ok
}

func (g *group) ids() []int64 { return slices.Sorted(maps.Keys(g.Members)) }

func (g *group) setMaster(id int64) { g.Master, g.MasterEpoch = id, g.MasterEpoch+1 }

func (g *group) setInSync(ids []int64) { g.InSync, g.InSyncEpoch = ids, g.InSyncEpoch+1 }

// admit checks what a broker says about itself.
func (g *group) admit(cluster, text string) error {
	switch {
	case g.Name == "" || text == "" || max(len(g.Name), len(cluster), len(text)) > maxText:
		return remoting.Errorf(remoting.ControllerInvalidRequest, "want names and addresses of 1 to %d bytes", maxText)
	case g.Cluster != "" && g.Cluster != cluster:
		return remoting.Errorf(remoting.ControllerInvalidRequest,
			"%s belongs to cluster %s, not %s: choose another brokerName", g.Name, g.Cluster, cluster)
	}
	return nil
}

func (g *group) applyID(req *remoting.ApplyBrokerIDRequest) error {
	if err := g.admit(req.ClusterName, req.CheckCode); err != nil {
		return err
	}
	switch id := req.BrokerID; {
	case g.Members[id].CheckCode == req.CheckCode:
		return nil
	case g.has(id) || id < 1 || id > math.MaxInt32 || (!g.exists() && id != 1):
		return remoting.Errorf(remoting.ControllerBrokerIDInvalid, "id %d of %s is not available", id, g.Name)
	case len(g.Members) >= maxMembers:
		return remoting.Errorf(remoting.ControllerInvalidRequest,
			"%s has %d brokers: remove old ones with wheelmq controller forget", g.Name, maxMembers)
	}
	address, _, _ := strings.Cut(req.CheckCode, ";")
	g.Cluster, g.LastID = req.ClusterName, max(g.LastID, req.BrokerID)
	g.Members[req.BrokerID] = member{address, req.CheckCode}
	return nil
}

// register records the address of a broker that has started. A master that has started again may have lost the end of
// its log, so it must win a new election under a new epoch.
func (g *group) register(req *remoting.RegisterReplicaRequest) error {
	if !g.has(req.BrokerID) {
		return remoting.Errorf(remoting.ControllerBrokerNeedToBeRegistered, "%s has no broker %d", g.Name, req.BrokerID)
	}
	if err := g.admit(req.ClusterName, req.BrokerAddress); err != nil {
		return err
	}
	g.Cluster, g.Members[req.BrokerID] = req.ClusterName, member{req.BrokerAddress, g.Members[req.BrokerID].CheckCode}
	if g.Master == req.BrokerID {
		g.setMaster(noMaster)
	}
	return nil
}

// alter changes the in-sync set. The order of its checks is RocketMQ's.
func (g *group) alter(req *remoting.AlterSyncStateSetRequest, proposed remoting.SyncStateSet, v view) error {
	ids := slices.Compact(slices.Sorted(slices.Values(proposed.Members)))
	switch {
	case !g.exists():
		return g.unknown(remoting.ControllerAlterSyncStateSetFailed)
	case slices.Equal(ids, g.InSync):
		return remoting.Errorf(remoting.ControllerAlterSyncStateSetFailed, "the in-sync set is already %v", ids)
	case g.Master == noMaster || g.Master != req.MasterBrokerID:
		return remoting.Errorf(remoting.ControllerInvalidMaster, "broker %d is not the master", req.MasterBrokerID)
	case g.MasterEpoch != req.MasterEpoch:
		return remoting.Errorf(remoting.ControllerFencedMasterEpoch, "the master epoch is %d, not %d", g.MasterEpoch, req.MasterEpoch)
	case g.InSyncEpoch != proposed.Epoch:
		return remoting.Errorf(remoting.ControllerFencedSyncStateSetEpoch, "the set's epoch is %d, not %d", g.InSyncEpoch, proposed.Epoch)
	}
	for _, id := range ids {
		if !g.has(id) {
			return remoting.Errorf(remoting.ControllerInvalidReplicas, "%s has no broker %d", g.Name, id)
		}
		if !v[id].alive {
			return remoting.Errorf(remoting.ControllerBrokerNotAlive, "broker %d sends no heartbeats", id)
		}
	}
	if !slices.Contains(ids, g.Master) {
		return remoting.Errorf(remoting.ControllerAlterSyncStateSetFailed, "the set lacks the master, broker %d", g.Master)
	}
	g.setInSync(ids)
	return nil
}

// clean forgets some members, or all.
func (g *group) clean(req *remoting.CleanBrokerDataRequest, v view) error {
	const refused = remoting.ControllerInvalidCleanBrokerMetadata
	if !g.exists() {
		return g.unknown(refused)
	}
	kept := map[int64]member{}
	if strings.TrimSpace(req.BrokerIDs) != "" {
		kept = maps.Clone(g.Members)
	}
	for text := range strings.FieldsFuncSeq(req.BrokerIDs, func(r rune) bool { return r == ';' || r == ' ' }) {
		id, err := strconv.ParseInt(text, 10, 64)
		if err != nil || !g.has(id) {
			return remoting.Errorf(refused, "%.20q is none of the brokers %v of %s", text, g.ids(), g.Name)
		}
		delete(kept, id)
	}
	gone := func(id int64) bool { return g.has(id) && kept[id] == member{} }
	for _, id := range g.ids() {
		if gone(id) && !req.CleanLiving && (v[id].alive || (id == g.Master && v[id].leased)) {
			return remoting.Errorf(refused, "broker %d of %s is still alive", id, g.Name)
		}
	}
	inSync := slices.DeleteFunc(slices.Clone(g.InSync), gone)
	if len(inSync) == 0 && len(kept) > 0 && g.MasterEpoch > 0 {
		return remoting.Errorf(refused, "no other broker of %s has all messages: elect one with enableElectUncleanMaster first", g.Name)
	}
	if gone(g.Master) {
		g.setMaster(noMaster)
	}
	if len(inSync) < len(g.InSync) {
		g.setInSync(inSync)
	}
	g.Members = kept
	return nil
}

// adopt takes over a group from another controller's description.
func (g *group) adopt(info remoting.ReplicasInfo) error {
	if g.exists() {
		return remoting.Errorf(remoting.ControllerInvalidRequest, "the controller already knows %s", g.Name)
	}
	next := group{Name: g.Name, Members: map[int64]member{},
		Master: info.MasterBrokerID, MasterEpoch: info.MasterEpoch, InSyncEpoch: info.SyncStateSetEpoch}
	for i, r := range slices.Concat(info.InSyncReplicas, info.NotInSyncReplicas) {
		if err := g.admit("", r.BrokerAddress); err != nil {
			return err
		}
		if r.BrokerID < 1 || next.has(r.BrokerID) || i >= maxMembers {
			return remoting.Errorf(remoting.ControllerInvalidRequest, "want at most %d distinct broker ids above 0", maxMembers)
		}
		next.Members[r.BrokerID], next.LastID = member{Address: r.BrokerAddress}, max(next.LastID, r.BrokerID)
		if i < len(info.InSyncReplicas) {
			next.InSync = next.ids()
		}
	}
	if next.MasterEpoch < 1 || len(next.InSync) == 0 || (next.Master != noMaster && !slices.Contains(next.InSync, next.Master)) {
		return remoting.Errorf(remoting.ControllerInvalidRequest, "want a master epoch, and an in-sync set that has the master")
	}
	*g = next
	return nil
}

func (g *group) unknown(code int32) error {
	return remoting.Errorf(code, "no broker of %.300q has registered", g.Name)
}

func (g *group) masterInfo() remoting.MasterInfo {
	return remoting.MasterInfo{
		MasterBrokerID: g.Master, MasterAddress: g.Members[g.Master].Address,
		MasterEpoch: g.MasterEpoch, SyncStateSetEpoch: g.InSyncEpoch,
	}
}

func (g *group) syncStateSet() remoting.SyncStateSet {
	return remoting.SyncStateSet{Members: append([]int64{}, g.InSync...), Epoch: g.InSyncEpoch}
}

func (g *group) describe(v view) remoting.ReplicasInfo {
	none := []remoting.ReplicaIdentity{}
	info := remoting.ReplicasInfo{MasterInfo: g.masterInfo(), InSyncReplicas: none, NotInSyncReplicas: none}
	for _, id := range g.ids() {
		list := &info.NotInSyncReplicas
		if slices.Contains(g.InSync, id) {
			list = &info.InSyncReplicas
		}
		*list = append(*list, remoting.ReplicaIdentity{
			Alive: v[id].alive, BrokerAddress: g.Members[id].Address, BrokerID: id, BrokerName: g.Name,
		})
	}
	return info
}
