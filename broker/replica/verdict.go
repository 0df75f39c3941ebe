package replica

import (
	"cmp"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/config"
	controller "github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/ha"
	"github.com/wheelmq/wheelmq/remoting"
)

// A standing is a broker's role, with the id and the epoch under which it holds it.
type standing struct {
	role      Role
	id, epoch int64
	resigned  int64 // the last epoch in which it has handed over to a controller's next master
}

// An action is the outcome of a decision. The package comment has the table.
type action int

const (
	wait action = iota
	lead
	keepLeading
	stepDown
	follow
	unfollow
	announce // make itself known to an outdated master, which then steps down
)

// A verdict is the controller's last word on the group.
type verdict struct {
	controller.State
	members  []remoting.ReplicaIdentity
	learners map[string]int64 // by address; the controller cannot tell them from the other members
	rejected []string         // see remoting.ReplicasInfo
}

// newVerdict also returns the address that the controller has for id. If that is not the broker's own, whatever the
// controller says about the id is meant for another broker. It is empty if the id was removed from the group: that broker
// must not follow, because it may have acknowledged messages that a recovered master lacks.
func newVerdict(state controller.State, group remoting.ReplicasInfo, id int64, own string) (v *verdict, holder string) {
	v = &verdict{State: state, members: slices.Concat(group.InSyncReplicas, group.NotInSyncReplicas), rejected: group.Rejected}
	if holder = member(v.members, id).BrokerAddress; len(v.members) == 0 {
		holder = own
	}
	if id == v.MasterBrokerID {
		holder = cmp.Or(v.MasterAddress, own)
	}
	if holder != own {
		v.State = controller.State{MasterInfo: remoting.MasterInfo{MasterEpoch: v.MasterEpoch}}
	}
	return v, holder
}

// member returns the zero value for an unknown id.
func member(list []remoting.ReplicaIdentity, id int64) (found remoting.ReplicaIdentity) {
	if i := slices.IndexFunc(list, func(r remoting.ReplicaIdentity) bool { return r.BrokerID == id }); i >= 0 {
		found = list[i]
	}
	return found
}

// next returns the action of a broker with a controller.
func (v *verdict) next(s standing) action {
	switch epoch := int64(v.MasterEpoch); {
	case epoch <= s.resigned:
		return wait
	case s.role == Master && s.epoch == epoch && v.MasterBrokerID == s.id:
		return keepLeading
	case s.role == Master:
		return stepDown
	case v.MasterBrokerID == s.id:
		return lead
	case v.MasterBrokerID == 0:
		return unfollow
	}
	return follow
}

// callsForElection reports whether broker id asks the controller for a master. The first election waits for the
// expected number of brokers, so that the controller can choose the one that has messages.
func (v *verdict) callsForElection(id int64, expected int) bool {
	if v.MasterEpoch == 0 {
		return v.living() >= expected
	}
	return v.MasterBrokerID == 0 && v.inSync(id)
}

func (v *verdict) living() (n int) {
	for _, r := range v.members {
		if _, learner := v.learners[r.BrokerAddress]; r.Alive && !learner {
			n++
		}
	}
	return n
}

// firstElectionWait bounds the wait for brokers that may not exist.
const firstElectionWait = time.Minute

// expectedBrokers returns how many brokers the first election waits for. Servers that are their own controllers have
// as many brokers as controllers.
func expectedBrokers(c *config.Config, logEnd int64, waited time.Duration) (n int) {
	if waited >= firstElectionWait {
		return 0
	}
	if c.EnableControllerInNamesrv {
		n = len(c.Controllers())
	}
	if logEnd == 0 {
		n = max(n, int(c.TotalReplicas))
	}
	return n
}

// outdates reports whether the broker knows a later epoch than its controller, from this verdict or from its log. A
// group that has had no master takes a log of any epoch, such as a restored backup.
func (v *verdict) outdates(told controller.State, logEpoch int32) bool {
	return told.MasterEpoch < v.MasterEpoch || (told.MasterEpoch > 0 && told.MasterEpoch < logEpoch)
}

// replaceable reports whether broker id is the master, and another one could be.
func replaceable(group remoting.ReplicasInfo, id int64) bool {
	return group.MasterBrokerID == id && len(group.InSyncReplicas) > 1
}

func (v *verdict) inSync(id int64) bool { return slices.Contains(v.SyncStateSet, id) }

// size counts the brokers but the learners. One that has returned with an empty disk has two ids.
func (v *verdict) size() int {
	addrs := make(map[string]bool)
	for _, r := range v.members {
		if _, learner := v.learners[r.BrokerAddress]; !learner {
			addrs[r.BrokerAddress] = true
		}
	}
	return len(addrs)
}

// otherMaster returns the master's address, unless that is broker id or nobody.
func (v *verdict) otherMaster(id int64) string {
	if v.MasterBrokerID == id {
		return ""
	}
	return v.MasterAddress
}

// successors returns the connected slaves in sync: all of them, or the one at the address wanted.
func (v *verdict) successors(status ha.ServerStatus, wanted string) (ids []int64, addrs []string) {
	for _, r := range v.members {
		if slices.Contains(status.InSync.Members, r.BrokerID) && hasReplica(status.Replicas, r.BrokerID) &&
			(wanted == "" || wanted == r.BrokerAddress) {
			ids, addrs = append(ids, r.BrokerID), append(addrs, r.BrokerAddress)
		}
	}
	return ids, addrs
}

// chooseSuccessor returns the index of a slave that has the tables, else of one that has the log, else -1.
func chooseSuccessor(ids []int64, complete []ha.Replica, results []error) int {
	if i := slices.Index(results, nil); i >= 0 {
		return i
	}
	return slices.IndexFunc(ids, func(id int64) bool { return hasReplica(complete, id) })
}

func hasReplica(list []ha.Replica, id int64) bool {
	return slices.ContainsFunc(list, func(r ha.Replica) bool { return r.ID == id })
}
