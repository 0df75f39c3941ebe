package controller

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/failover/election"
	"github.com/wheelmq/wheelmq/remoting"
)

const (
	scanInterval   = 100 * time.Millisecond
	canvassTimeout = 200 * time.Millisecond
	notifyTimeout  = 3 * time.Second
)

// watch replaces dead masters, and finds one for a group that has none.
func (c *Controller) watch() {
	for tasks.PauseOr(c.ctx, scanInterval, c.kick) {
		c.rejoinIfReplaced()
		c.liveness.Retain(c.table.has, time.Now())
		term, leads := c.node().Term()
		if !leads {
			continue
		}
		var elections sync.WaitGroup
		for _, g := range c.table.all() {
			if g.NeedsElection(c.view(g, term), c.unclean.Load()) {
				elections.Go(func() { c.replaceMaster(g.Name) })
			}
		}
		elections.Wait()
	}
}

func (c *Controller) replaceMaster(name string) {
	req := remoting.ElectMasterRequest{BrokerGroup: remoting.BrokerGroup{BrokerName: name}, BrokerID: election.ByController}
	if g, err := c.elect(&req); g == nil && c.ctx.Err() == nil {
		c.opts.Log.WithError(err).WithField("broker", name).Warn("cannot hold an election")
	}
}

func (c *Controller) elect(req *remoting.ElectMasterRequest) (*election.Group, error) {
	if term, leads := c.node().Term(); leads {
		g := c.table.get(req.BrokerName)
		switch v := c.view(g, term); {
		case !req.DesignateElect:
			c.canvass(g, v)
		case v.LooksEmpty(req.BrokerID):
			c.askForLog(g, req.BrokerID) // it may have copied its first records since its last heartbeat
		}
	}
	return c.decide(req.BrokerName, func(g *election.Group, v election.View) error { return g.Elect(req, v, c.unclean.Load()) })
}

// canvass asks rival candidates for the ends of their logs. Their heartbeats are up to a second old: by those, a
// shorter log could win, or a broker that died with the master.
func (c *Controller) canvass(g *election.Group, v election.View) {
	candidates := g.Candidates(v, c.unclean.Load())
	if v.Leased(g.Master) || len(candidates) < 2 {
		return
	}
	tasks.Each(candidates, func(_ int, id int64) { c.askForLog(g, id) })
}

func (c *Controller) askForLog(g *election.Group, id int64) {
	addr := g.Members[id].Address
	log, err := c.askEpochs(addr)
	if err != nil {
		c.opts.Log.WithError(err).WithField("addr", addr).Warn("a candidate does not respond")
		return
	}
	c.liveness.Answered(g.Name, id, log, time.Now())
}

func (c *Controller) askEpochs(addr string) (log remoting.EpochCache, err error) {
	ctx, cancel := context.WithTimeout(c.ctx, canvassTimeout)
	defer cancel()
	return client.AskForEpochs(ctx, c.opts.Dialer, addr)
}

// changed logs a committed change and announces a new master.
func (c *Controller) changed(before, g *election.Group, v election.View) {
	log := c.opts.Log.WithFields(logrus.Fields{
		"broker": g.Name, "master": g.Members[g.Master].Address, "epoch": g.MasterEpoch, "inSync": g.InSync, "members": g.IDs(),
	})
	switch {
	case g.MasterEpoch == before.MasterEpoch || !g.Exists() || !before.Exists():
		log.Info("a group changed")
		return
	case g.Master == election.NoMaster:
		log.Warn("a group has no master and is waiting for a member of its in-sync set")
		return
	case before.MasterEpoch > 0 && !slices.Contains(before.InSync, g.Master):
		log.Error("elected a master that was not in sync: acknowledged messages may be lost")
	default:
		log.Info("elected a master")
	}
	c.elections.Add(1)
	if !c.notifies.Load() {
		return
	}
	for _, id := range v.Living(g.IDs()) {
		c.wg.Go(func() {
			if err := c.notify(g.Members[id].Address, g); err != nil && c.ctx.Err() == nil {
				log.WithError(err).Warn("cannot notify a broker: it will discover its master at its next poll")
			}
		})
	}
}

// notify sends NOTIFY_BROKER_ROLE_CHANGED. The connection stays open for a while, since a reset could discard the request.
func (c *Controller) notify(addr string, g *election.Group) error {
	ctx, cancel := context.WithTimeout(c.ctx, notifyTimeout)
	defer cancel()
	var request remoting.Reply
	if err := fill(&request, new(g.MasterInfo()), g.SyncStateSet()); err != nil {
		return err
	}
	conn, err := c.opts.Dialer.Dial(ctx, addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.Notify(ctx, remoting.NotifyBrokerRoleChanged, &request.Ext, request.Body); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}
