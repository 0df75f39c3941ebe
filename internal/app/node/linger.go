package node

import (
	"context"
	"time"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// linger precedes a stop. A master hands over and goes on as a slave, which forwards sends and serves pulls until
// the clients have fetched the new route.
func (n *node) linger(ctx context.Context) {
	if n.member == nil || !n.cfg.EnableControllerMode || n.cfg.StopLingerSeconds == 0 {
		return
	}
	if _, slave := n.member.Master(); slave {
		return
	}
	if _, err := n.member.Demote(ctx, replica.Change{}); err != nil {
		n.log.WithError(err).Warn("the master cannot hand over before its stop")
		return
	}
	n.log.WithField("seconds", n.cfg.StopLingerSeconds).Info("handed over; forwarding to the new master before the stop")
	tasks.Pause(ctx, time.Duration(n.cfg.StopLingerSeconds)*time.Second)
}
