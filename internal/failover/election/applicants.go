package election

import (
	"maps"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/remoting"
)

// An applicant is a broker with messages that is not a live member of its group: the controllers have lost it or removed it, or it
// is about to register. No empty broker is elected beside it, because that would hide its messages behind a healthy group.

// maxApplicants bounds the table of all groups.
const maxApplicants = 1024

type applicantKey struct{ group, address string }

// Apply records an applicant's sign of life. It ignores an empty broker.
func (l *Liveness) Apply(h remoting.ControllerHeartbeatRequest, now time.Time) {
	l.enter(now)
	defer l.mu.Unlock()
	key := applicantKey{h.BrokerName, h.BrokerAddr}
	valid := h.MaxOffset > 0 && h.BrokerName != "" && h.BrokerAddr != "" && max(len(h.BrokerName), len(h.BrokerAddr), len(h.ClusterName)) <= maxText
	if valid && (l.applicants[key] != nil || len(l.applicants) < maxApplicants) {
		l.applicants[key] = &pulse{ControllerHeartbeatRequest: h, heard: now}
	}
}

// Applicants returns the applicants by group and address, except those for which skip is true.
func (l *Liveness) Applicants(skip func(*remoting.BrokerIdentity) bool, now time.Time) (list []remoting.BrokerIdentity) {
	l.enter(now)
	defer l.mu.Unlock()
	for _, p := range l.applicants {
		if now.Sub(p.heard) < p.timeout() && !skip(&p.BrokerIdentity) {
			list = append(list, p.BrokerIdentity)
		}
	}
	slices.SortFunc(list, func(a, b remoting.BrokerIdentity) int {
		return slices.Compare([]string{a.BrokerName, a.BrokerAddr}, []string{b.BrokerName, b.BrokerAddr})
	})
	return list
}

// rival returns the lowest address of a group's applicants, or "". A live member counts by its heartbeats instead. The lock is held.
func (l *Liveness) rival(g *Group, v View, now time.Time) (address string) {
	for key, p := range l.applicants {
		// Right after the applicant has registered, the last heartbeat for its ID may still be an empty broker's that held the ID before.
		lives := v[p.BrokerID].alive && v[p.BrokerID].maxOffset > 0 && g.Members[p.BrokerID].Address == key.address
		if key.group == g.Name && now.Sub(p.heard) < p.timeout() && !lives && (address == "" || key.address < address) {
			address = key.address
		}
	}
	return address
}

func (l *Liveness) expireApplicants(now time.Time) {
	maps.DeleteFunc(l.applicants, func(_ applicantKey, p *pulse) bool { return now.Sub(p.heard) >= p.timeout() })
}
