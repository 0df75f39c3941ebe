// Package recovery plans the return of broker groups after a majority of their controllers is lost. It uses no socket.
//
// A surviving controller describes what it last knew in a [Survey]. Its table may be outdated, because the lost majority could
// decide without it. So the table only says which brokers to ask, and their own logs decide which one is the basis of the group.
package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// A Survey is the response to CONTROLLER_RECOVER without a body.
type Survey struct {
	Controller string   `json:"controller"` // the id of the one that answers
	Leads      bool     `json:"leads"`
	Empty      bool     `json:"empty"`  // it has never been in a group
	Silent     []string `json:"silent"` // the ids of the other controllers that do not respond
	// Better is the address of a controller that leads or has a longer log. The other fields are then empty.
	Better string  `json:"better,omitempty"`
	Groups []Group `json:"groups"`
}

// A Group is a broker group as a controller knows it.
type Group struct {
	Name    string   `json:"name"`
	Cluster string   `json:"cluster"`
	Epoch   int32    `json:"epoch"`
	Master  int64    `json:"master,omitempty"` // only a leader knows it
	Brokers []Broker `json:"brokers"`
}

// A Broker is a member of a group, or an applicant: a broker with messages that the controllers reject.
type Broker struct {
	ID        int64  `json:"id"`
	Address   string `json:"address"`
	Applicant bool   `json:"applicant,omitempty"`
	Heard     bool   `json:"heard,omitempty"` // the controller gets its heartbeats
	// Log is what the broker says about itself. It is nil if nobody with this id answers at the address.
	Log *Log `json:"log,omitempty"`
}

// A Log describes a broker's store.
type Log struct {
	Generation int64 `json:"generation,omitempty"`
	Epoch      int32 `json:"epoch"` // the last one in the log
	End        int64 `json:"end"`
	Leads      bool  `json:"leads,omitempty"`
	Standby    bool  `json:"standby,omitempty"`
}

// A Change makes one broker the basis of its group. A list of them is the body of CONTROLLER_RECOVER.
type Change struct {
	Name    string `json:"name"`
	Cluster string `json:"cluster"`
	// Epoch is the group's in the survey. After another election, the plan is out of date.
	Epoch  int32  `json:"epoch"`
	Master Broker `json:"master"`
	// Adopted are the applicants that become members. If there are any, they include the master.
	Adopted []Broker `json:"adopted,omitempty"`
	// Removed are the members that may have messages which the master lacks. They keep their stores, and cannot return with them.
	Removed []Broker `json:"removed,omitempty"`
	// Rejected are the applicants that stay outside.
	Rejected []Broker `json:"rejected,omitempty"`
}

// basis returns the surviving broker with the latest log. A replacement that has copied nothing is no survivor, and a standby
// needs a site failover.
func (g *Group) basis() (basis Broker, ok bool) {
	survivors := slices.DeleteFunc(slices.Clone(g.Brokers), func(b Broker) bool {
		return b.Log == nil || b.Log.Standby || (b.Log.End == 0 && b.Log.Epoch == 0)
	})
	if len(survivors) == 0 {
		return basis, false
	}
	for i, b := range survivors {
		// The elected master may not have begun its epoch yet, but it can acknowledge messages at any moment.
		if b.ID == g.Master && !b.Applicant && b.Log.Epoch < g.Epoch {
			elected := *b.Log
			elected.Epoch, elected.Leads = g.Epoch, true
			survivors[i].Log = &elected
		}
	}
	return slices.MaxFunc(survivors, func(a, b Broker) int { return a.Log.compare(b.Log) }), true
}

// compare prefers a running master to the slaves of its epoch, which may have been asked a moment later.
func (l *Log) compare(other *Log) int {
	return cmp.Or(cmp.Compare(l.Generation, other.Generation), cmp.Compare(min(l.End, 1), min(other.End, 1)),
		cmp.Compare(l.Epoch, other.Epoch), cmp.Compare(l.rank(), other.rank()), cmp.Compare(l.End, other.End))
}

func (l *Log) rank() int {
	if l.Leads {
		return 1
	}
	return 0
}

// ErrNoSurvivor means that a group must stay as it is.
var ErrNoSurvivor = errors.New("no broker with its messages responds")

// Plan returns the change for a group. Even one whose members all answer needs it: the table may have missed a change of the
// in-sync set, and would then elect a slave that lacks messages. Plan fails if it would give up a longer log that is still running.
func (g *Group) Plan() (Change, error) {
	for _, b := range g.Brokers {
		if b.Log == nil && b.Heard {
			return Change{}, fmt.Errorf("the broker at %s sends heartbeats, but does not respond to this command: "+
				"run it where that address is reachable, or stop the broker", b.Address)
		}
	}
	basis, ok := g.basis()
	if !ok {
		return Change{}, ErrNoSurvivor
	}
	c := Change{Name: g.Name, Cluster: g.Cluster, Epoch: g.Epoch, Master: basis}
	for _, b := range g.Brokers {
		switch {
		case b.Log == nil:
			if !b.Applicant {
				c.Removed = append(c.Removed, b)
			}
		case b.Log.Standby && b.Log.compare(basis.Log) > 0:
			return Change{}, fmt.Errorf("the standby at %s has messages that %s lacks: "+
				"fail over to its site as in docs/runbooks/site-lost.md, or stop it to continue without them", b.Address, basis.Address)
		// If the basis is an applicant, the controllers have lost the group, and its present members have joined since.
		case !b.Applicant && basis.Applicant && b.Log.End > 0:
			return Change{}, fmt.Errorf("the brokers at %s and %s have different logs: stop those whose log is to be given up", basis.Address, b.Address)
		case !b.Applicant && basis.Applicant:
			c.Removed = append(c.Removed, b)
		case b.Applicant && basis.Applicant && sameGroup(basis, b):
			c.Adopted = append(c.Adopted, b)
		// Any other applicant was removed earlier. As a member it would cut its log to the master's.
		case b.Applicant:
			c.Rejected = append(c.Rejected, b)
		}
	}
	return c, nil
}

// EpochGap is the least distance between the epochs before and after a recovery, which the lost members will not have covered.
const EpochGap = 1000

// Between reports whether a recovery may lie between two epochs. The lost members may have covered a part of the gap.
func Between(earlier, later int32) bool { return int64(later)-int64(earlier) >= EpochGap/2 }

// sameGroup reports whether an applicant was in the group when the basis was. A copy of the basis's store has its id.
func sameGroup(basis, b Broker) bool {
	if b.ID == basis.ID {
		return b.Address == basis.Address
	}
	return b.Log.Generation == basis.Log.Generation && !Between(b.Log.Epoch, basis.Log.Epoch)
}
