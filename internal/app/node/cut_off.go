package node

import (
	"context"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

const (
	cutOffPollMs = 250
	// cutOffPolls is how many looks in a row must find the broker isolated. The controllers' own election is shorter.
	cutOffPolls = 4
)

// cutOff lets the clients of a server go while that cannot know its group's master. They have the addresses of other
// servers, but keep one for as long as it answers.
type cutOff struct {
	isolatedPolls atomic.Int64
	status        atomic.Pointer[replica.Status] // while the broker is cut off; an event loop must not ask the broker itself
}

func (c *cutOff) holds() bool { return c.isolatedPolls.Load() >= cutOffPolls }

// watchCutOff starts the watch of a broker that has a controller.
func (n *node) watchCutOff() {
	if !n.cfg.EnableControllerMode {
		return
	}
	n.health.RegisterServing("network", n.checkCutOff)
	watching := tasks.New(clock.Real{})
	watching.Every(cutOffPollMs, n.reviewCutOff)
	n.onClose("watch of the network", func(context.Context) error { return watching.Close() })
}

func (n *node) reviewCutOff() {
	if n.member.Isolated() {
		n.cutOff.isolatedPolls.Add(1)
	} else {
		n.cutOff.isolatedPolls.Store(0)
	}
	turnAway := n.cutOff.holds()
	if !turnAway {
		n.cutOff.status.Store(nil)
	} else {
		n.cutOff.status.Store(new(n.member.Status()))
		// A consumer moves to the new master only between two polls.
		n.slot.use(func(run *brokerRun) { run.broker.EndPolls() })
	}
	if n.namesrv != nil {
		n.namesrv.SetCutOff(n.externalIdentity(), turnAway)
		// The name server also notices when this slave follows a master that is cut off.
		turnAway = turnAway || (n.namesrv.CutOff() && n.member.Status().Controller == "")
	}
	if turnAway && n.proxy != nil {
		n.proxy.TurnAway()
	}
}

func (n *node) checkCutOff() health.Result {
	switch s := n.cutOff.status.Load(); {
	case s == nil:
		return health.Result{State: health.Up}
	case s.Controller != "":
		return health.Result{
			State:  health.Down,
			Reason: "the controllers do not confirm this broker's role, so this server redirects its clients to the other servers",
		}
	}
	return health.Result{
		State:  health.Down,
		Reason: "this server can reach neither the controllers nor its group, and redirects its clients to the other servers",
	}
}
