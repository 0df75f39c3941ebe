package namesrv

import (
	"slices"

	"github.com/wheelmq/wheelmq/remoting"
)

// maxAbsent bounds the groups that a name server remembers.
const maxAbsent = 1000

// Every route for a proxy names the forgotten groups, so these bound their number and the length of a name.
const (
	maxForgotten     = 32
	maxForgottenName = 255
)

// remember notes a group whose last broker has gone. Its store may hold waiting messages, so tools must not take the
// remaining groups for the whole cluster. The caller holds mu.
func (t *Table) remember(b *broker) {
	if len(t.absent) < maxAbsent {
		t.absent[b.BrokerName] = b.ClusterName
	}
}

func (t *Table) countAbsent() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.absent)
}

// withAbsent adds the remembered groups that have not returned, without addresses.
func (t *Table) withAbsent(info remoting.ClusterInfo) remoting.ClusterInfo {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for name, cluster := range t.absent {
		if _, listed := info.BrokerAddrTable[name]; !listed {
			info.BrokerAddrTable[name] = remoting.BrokerData{BrokerName: name, Cluster: cluster, BrokerAddrs: map[int64]string{}}
		}
	}
	return info
}

// Groups returns the registered and the absent groups by name.
func (s *Server) Groups() map[string]remoting.BrokerData {
	return s.table.withAbsent(s.table.Cluster(func(r *Registration) string { return r.BrokerAddr })).BrokerAddrTable
}

// noteForgotten keeps the name for the proxies, which may remember a group that this name server has never seen.
// The caller holds mu.
func (t *Table) noteForgotten(name string) {
	if len(name) > maxForgottenName {
		return
	}
	t.unforget(name)
	t.forgotten = append(t.forgotten, name)
	t.forgotten = t.forgotten[max(len(t.forgotten)-maxForgotten, 0):]
}

func (t *Table) unforget(name string) {
	t.forgotten = slices.DeleteFunc(t.forgotten, func(other string) bool { return other == name })
}

func (s *Server) forgetAbsent(ex *remoting.Exchange) error {
	t, name := s.table, string(ex.Req.Body)
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.brokers[name]) > 0 {
		return remoting.Errorf(remoting.SystemError, "%s is registered: stop its brokers first", name)
	}
	delete(t.outages, name)
	t.noteForgotten(name)
	if _, known := t.absent[name]; known {
		delete(t.absent, name)
		s.opts.Log.WithField("broker", name).Info("forgot an absent broker group")
	}
	return nil
}
