package replica

import (
	"errors"
	"time"
)

// Isolated reports whether the broker cannot know its group's master: no controller confirms its role, and no other
// broker does. It is false without a controller, since then the master does not change by itself.
func (m *Member) Isolated() bool {
	p, ok := m.policy.(*elected)
	if !ok || p.contact.Load().err == nil {
		return false
	}
	v := m.view()
	if v.role == Master {
		return errors.Is(v.refusal(), errNoLease)
	}
	link, patience := v.follower.status(), p.timeout
	if !link.Native {
		patience += millis(m.opts.Config.HASendHeartbeatInterval)
	}
	return !link.Connected || time.Since(time.UnixMilli(link.LastReadMs)) > patience
}
