package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/controller/consensus"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/failover/election"
	"github.com/wheelmq/wheelmq/internal/failover/recovery"
	"github.com/wheelmq/wheelmq/remoting"
)

const (
	firstTermTimeout = 20 * time.Second
	firstTermPoll    = 10 * time.Millisecond
)

// serveRecover needs no leader. Without a body it changes nothing, and returns a survey.
func (c *Controller) serveRecover(ex *remoting.Exchange) error {
	survey, err := c.survey()
	if err != nil {
		return remoting.Errorf(remoting.SystemError, "nothing is changed: %v", err)
	}
	if len(ex.Req.Body) == 0 {
		return fill(&ex.Reply, nil, survey)
	}
	var changes []recovery.Change
	if err := decodeBody(ex, &changes); err != nil {
		return err
	}
	if survey.Better != "" {
		return remoting.Errorf(remoting.ControllerInvalidRequest, "nothing is changed: the controller at %s has later state", survey.Better)
	}
	for _, change := range changes {
		if slices.ContainsFunc(survey.Groups, func(g recovery.Group) bool { return g.Name == change.Name && g.Epoch != change.Epoch }) {
			return remoting.Errorf(remoting.ControllerInvalidRequest, "nothing is changed: %s has just had an election; repeat the command", change.Name)
		}
	}
	if err := c.recoverWith(changes); err != nil {
		return remoting.Errorf(remoting.SystemError, "the recovery is incomplete: %v; restart this controller and repeat the command", err)
	}
	return nil
}

func (c *Controller) survey() (s recovery.Survey, err error) {
	node, known := c.node(), newTable()
	silent, better, err := node.Survey()
	if err != nil || better.ID != "" {
		return recovery.Survey{Better: better.Addr}, err
	}
	if err := node.Replay(known); err != nil {
		return s, err
	}
	s.Controller, s.Silent = c.peers.Self.ID, silent
	_, s.Leads = node.Term()
	s.Empty = len(node.Peers()) == 0
	// Without a leader, a restarted controller has an empty table, and takes the members for applicants.
	now := time.Now()
	applying := c.liveness.Applicants(func(b *remoting.BrokerIdentity) bool { return !known.holds(b) }, now)
	for _, g := range known.all() {
		living := c.liveness.View(g, now, now).Living(g.IDs())
		members := collect.Map(g.IDs(), func(id int64) recovery.Broker {
			applies := func(b remoting.BrokerIdentity) bool { return b.BrokerName == g.Name && b.BrokerID == id }
			return recovery.Broker{ID: id, Address: g.Members[id].Address, Heard: slices.Contains(living, id) || slices.ContainsFunc(applying, applies)}
		})
		s.Groups = append(s.Groups, recovery.Group{Name: g.Name, Cluster: g.Cluster, Epoch: g.MasterEpoch, Brokers: members})
		if s.Leads {
			s.Groups[len(s.Groups)-1].Master = g.Master
		}
	}
	for _, a := range c.liveness.Applicants(known.holds, now) {
		i := slices.IndexFunc(s.Groups, func(g recovery.Group) bool { return g.Name == a.BrokerName })
		if i < 0 {
			i, s.Groups = len(s.Groups), append(s.Groups, recovery.Group{Name: a.BrokerName, Cluster: a.ClusterName})
		}
		if g := &s.Groups[i]; g.Cluster == "" || g.Cluster == a.ClusterName {
			g.Cluster, g.Brokers = a.ClusterName, append(g.Brokers, recovery.Broker{ID: a.BrokerID, Address: a.BrokerAddr, Applicant: true, Heard: true})
		}
	}
	return s, nil
}

// recoverWith makes this controller the only one, and commits the changes before it decides anything else. It does so even if it
// leads already, so that no lost controller can return with the table from before.
func (c *Controller) recoverWith(changes []recovery.Change) error {
	c.deciding.Lock()
	defer c.deciding.Unlock()
	if err := c.replaceNode((*consensus.Node).Recover); err != nil {
		return err
	}
	c.opts.Log.Warn("an operator has recovered the controllers from this one")
	ctx, cancel := context.WithTimeout(c.ctx, firstTermTimeout)
	defer cancel()
	term, leads := c.node().Term()
	for ; !leads; term, leads = c.node().Term() {
		if !tasks.Pause(ctx, firstTermPoll) {
			return consensus.ErrNotLeader
		}
	}
	var failures []error
	for _, change := range changes {
		d := decision{name: change.Name, rule: func(g *election.Group, _ election.View) error { return g.Recover(&change) }}
		if _, err := c.commit(term, &d); err != nil || d.verdict != nil {
			failures = append(failures, fmt.Errorf("%s: %w", change.Name, errors.Join(err, d.verdict)))
		}
	}
	return errors.Join(failures...)
}

// rejoinIfReplaced gives up this controller's state if another one was recovered.
func (c *Controller) rejoinIfReplaced() {
	if !c.node().Replaced() {
		return
	}
	c.deciding.Lock()
	defer c.deciding.Unlock()
	if !c.node().Replaced() {
		return
	}
	if err := c.replaceNode((*consensus.Node).Rejoin); c.rejoining.Note(err) && !errors.Is(err, errClosed) {
		c.opts.Log.WithError(err).Error("cannot rejoin the recovered controllers")
	}
}

var errClosed = errors.New("this controller is stopping")

// replaceNode installs the node that replace returns. The caller holds deciding.
func (c *Controller) replaceNode(replace func(*consensus.Node) (*consensus.Node, error)) error {
	c.replacing.Lock()
	defer c.replacing.Unlock()
	if c.closed {
		return errClosed
	}
	next, err := replace(c.node())
	c.current.Store(next)
	return err
}
