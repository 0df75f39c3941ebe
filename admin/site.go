package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
)

// A SiteChange is the outcome of PromoteSite.
type SiteChange struct {
	Groups []*GroupChange `json:"groups"`
	// WithoutStandby are the broker groups that stay where they are.
	WithoutStandby []string `json:"withoutStandby,omitempty"`
}

// A GroupChange is the status of a group's standby after its promotion.
type GroupChange struct {
	replica.Status
	Already bool   `json:"already,omitempty"` // it was the master before
	Error   string `json:"error,omitempty"`   // why it is not the master
	// InTransit counts the pending messages on their way to another group, and Draining means that more follow.
	InTransit int64 `json:"inTransit,omitempty"`
	Draining  bool  `json:"draining,omitempty"`

	err   error
	knows []string // other groups of the cluster
}

// Err returns the first failure of a group, or nil.
func (s *SiteChange) Err() (first error) {
	for _, g := range s.Groups {
		first = cmp.Or(first, g.err)
	}
	return first
}

// PromoteSite moves every broker group to the standby that the client's name servers list. It may be repeated.
func (c *Client) PromoteSite(ctx context.Context, force bool) (*SiteChange, error) {
	t, err := c.registeredTopology(ctx)
	if err != nil {
		return nil, err
	}
	c.askReplicas(ctx, t)
	if err := t.Refusal(); err != nil {
		return nil, err
	}
	known, err := c.BrokerGroups(ctx, nil) // also those whose brokers have gone
	if err != nil {
		return nil, err
	}
	missing := make(map[string]bool)
	for _, g := range known {
		missing[g.Name] = true
	}
	changes := tasks.Map(t.Groups, func(g *ReplicaGroup) *GroupChange { return c.promoteStandby(ctx, g, force) })
	result := &SiteChange{Groups: slices.DeleteFunc(changes, func(g *GroupChange) bool { return g == nil })}
	for _, g := range result.Groups {
		for _, name := range g.knows {
			missing[name] = true
		}
	}
	for _, g := range result.Groups {
		delete(missing, g.BrokerName)
	}
	result.WithoutStandby = slices.Sorted(maps.Keys(missing))
	return result, nil
}

// standby returns the broker that is to lead a group at this site, or nil.
func (g *ReplicaGroup) standby() *Replica {
	leaderless := len(g.where(func(r *Replica) bool { return r.Role == replica.Master })) == 0
	for _, fits := range []func(*Replica) bool{
		func(r *Replica) bool { return r.Learner && r.Role == replica.Master },
		func(r *Replica) bool { return r.Learner },
		// The way back: these have no asyncLearner. A generation alone may come from a restore.
		func(r *Replica) bool { return r.Generation > 0 && len(r.Standbys) > 0 },
		func(r *Replica) bool { return r.Generation > 0 && r.Mode == replica.Plain && leaderless },
		func(r *Replica) bool { return r.Error != "" },
	} {
		if list := g.where(fits); len(list) > 0 {
			return slices.MaxFunc(list, func(a, b *Replica) int {
				return cmp.Or(a.Compare(&b.Status), cmp.Compare(a.MaxOffset, b.MaxOffset), cmp.Compare(b.BrokerID, a.BrokerID))
			})
		}
	}
	return nil
}

// promoteStandby returns nil for a group without one.
func (c *Client) promoteStandby(ctx context.Context, g *ReplicaGroup, force bool) *GroupChange {
	r := g.standby()
	if r == nil {
		return nil
	}
	stepsDown := r.Outranked.Generation > r.Generation
	change := &GroupChange{Status: r.Status, Already: r.Role == replica.Master && !stepsDown, err: r.err}
	if !change.Already && r.err == nil {
		if !force {
			change.knows = c.groupsBeside(ctx, r)
		}
		var status replica.Status
		status, change.err = c.ChangeRole(ctx, r.Address, remoting.PromoteBroker, replica.Change{Site: true, Force: force})
		if change.err == nil {
			change.Status = status
		}
	}
	if change.err != nil {
		change.Error = change.err.Error()
		return change
	}
	held, err := c.DrainStatusAt(ctx, r.Address)
	if err != nil {
		unknown := unchecked(err)
		change.Problems = append(change.Problems, replica.Problem{State: health.Degraded, What: unknown.Text(), Remedy: unknown.Cure})
	}
	change.InTransit, change.Draining = held.InTransit, held.State == remoting.DrainDraining
	change.knows = append(change.knows, slices.DeleteFunc(held.Peers, func(name string) bool { return slices.Contains(held.Left, name) })...)
	return change
}

// groupsBeside returns the groups at the name servers of a standby's master. A group without a standby is listed only there.
// The other site need not admit this client, so a failure only leaves them out.
func (c *Client) groupsBeside(ctx context.Context, standby *Replica) (names []string) {
	if !standby.Follows() {
		return nil
	}
	const patience = 10 * time.Second // a frozen site must not hold the promotion for all of a long timeout
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	keys, err := c.Config(ctx, Broker{Addr: standby.MasterAddress})
	host, _, badAddress := net.SplitHostPort(standby.MasterAddress)
	nameServers, badList := ParseNameServers(cmp.Or(keys["namesrvAddr"], net.JoinHostPort(host, keys["namesrvListenPort"])))
	if errors.Join(err, badAddress, badList) != nil {
		return nil
	}
	registered, _ := c.Via(nameServers).Registered(ctx)
	if registered[standby.BrokerName].BrokerAddrs[masterID] != standby.MasterAddress {
		return nil // from here, that address leads to another cluster
	}
	for name, data := range registered {
		if data.Cluster == standby.Cluster {
			names = append(names, name)
		}
	}
	return names
}

// standsBy reports whether the name server lists only standbys of a group, so that its master belongs to another site.
func (g *ReplicaGroup) standsBy() bool {
	return len(g.where(func(r *Replica) bool { return r.Standby })) > 0 &&
		len(g.where(func(r *Replica) bool { return r.routed || (r.Error == "" && !r.Standby) })) == 0
}

// hasNoControllers reports whether the controllers of a group's configuration are at another site, or were left behind.
func (g *ReplicaGroup) hasNoControllers() bool {
	return g.standsBy() || len(g.where(func(r *Replica) bool { return len(r.controllers) > 0 && r.Mode == replica.Plain })) > 0
}
