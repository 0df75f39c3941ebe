package controller

import (
	"fmt"
	"time"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/failover/election"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/metrics"
	"github.com/wheelmq/wheelmq/remoting"
)

// report registers the health check and the metrics.
func (c *Controller) report() error {
	if c.opts.Health != nil {
		c.opts.Health.Register("controller", c.health)
	}
	return metrics.Register(c.opts.Metrics, "controller",
		metrics.Flag("wheelmq_controller_leader", "Whether this controller is the leader.",
			func() bool { _, leads := c.node().Term(); return leads }),
		metrics.Flag("wheelmq_controller_has_leader", "Whether this controller knows a leader.",
			func() bool { return c.node().Leader().ID != "" }),
		metrics.Gauge("wheelmq_controller_peers", "Controllers in the group.", func() int { return len(c.node().Peers()) }),
		metrics.Gauge("wheelmq_controller_peers_silent", "Controllers not responding to this leader.",
			func() int { return len(c.node().Silent()) }),
		metrics.Gauge("wheelmq_controller_groups", "Broker groups.", func() int { return len(c.table.all()) }),
		metrics.Gauge("wheelmq_controller_groups_without_master", "Broker groups with no live master, as seen by this leader.",
			func() int { return len(c.masterless()) }),
		metrics.Gauge("wheelmq_controller_brokers_rejected", "Running brokers that have messages but are not members of their group, as seen by this leader.",
			func() int { return len(c.rejected()) }),
		metrics.Counter("wheelmq_controller_elections_total", "Masters that this controller elected.", c.elections.Load),
	)
}

func (c *Controller) masterless() (groups []*election.Group) {
	if term, leads := c.node().Term(); leads {
		for _, g := range c.table.all() {
			if !c.view(g, term).Leased(g.Master) {
				groups = append(groups, g)
			}
		}
	}
	return groups
}

// rejected returns the applicants that are no members. Only the leader's table is current.
func (c *Controller) rejected() []remoting.BrokerIdentity {
	if _, leads := c.node().Term(); !leads {
		return nil
	}
	return c.liveness.Applicants(c.table.holds, time.Now())
}

func (c *Controller) health() health.Result {
	if rejected := c.rejected(); len(rejected) > 0 {
		f := finding.Rejected(rejected[0].BrokerName, rejected[0].BrokerAddr)
		return health.Result{State: health.Degraded, Reason: f.Evidence + ": " + f.Cure}
	}
	groups := c.masterless()
	if len(groups) == 0 {
		return c.node().Health()
	}
	g, ids := groups[0], groups[0].InSync
	if len(ids) == 0 {
		ids = g.IDs()
	}
	addrs := collect.Map(ids, func(id int64) string { return g.Members[id].Address })
	return health.Result{State: health.Degraded, Reason: fmt.Sprintf(
		"%s has no elected master: start one of %v, or see docs/runbooks/site-lost.md if it has changed its site", g.Name, addrs)}
}
