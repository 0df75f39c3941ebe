package replica

import (
	"errors"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/ha"
)

// Isolated reports whether the broker cannot know its group's master: no controller confirms its role, and no other
// broker does. It is false without a controller, since then the master does not change by itself.
func (m *Member) Isolated() bool {
	p, ok := m.policy().(*elected)
	if !ok || p.contact.Load().err == nil {
		return false
	}
	v := m.view()
	limits := silenceLimits{timeout: p.timeout, heartbeat: millis(m.opts.Config.HASendHeartbeatInterval)}
	if v.role == Master {
		// A partition leaves the slaves connected for haHousekeepingInterval, and the fence open.
		return errors.Is(v.refusal(), errNoLease) || (v.server != nil && limits.missesSlave(v.server.Status().Replicas))
	}
	link := v.follower.status()
	return !link.Connected || limits.exceeded(time.Since(time.UnixMilli(link.LastReadMs)), link.Native)
}

// silenceLimits say how long the other end of a connection may be silent.
type silenceLimits struct {
	timeout   time.Duration // of the controller
	heartbeat time.Duration // between the signs of an idle RocketMQ broker
}

func (l silenceLimits) exceeded(silence time.Duration, native bool) bool {
	if native {
		return silence > l.timeout
	}
	return silence > l.timeout+l.heartbeat
}

// missesSlave reports whether a slave that could have been elected is silent.
func (l silenceLimits) missesSlave(slaves []ha.Replica) bool {
	return slices.ContainsFunc(slaves, func(s ha.Replica) bool { return s.InSync && l.exceeded(millis(s.SilentMs), s.Native) })
}
