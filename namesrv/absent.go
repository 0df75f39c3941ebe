package namesrv

import "github.com/wheelmq/wheelmq/remoting"

// maxAbsent bounds the groups that a name server remembers.
const maxAbsent = 1000

// remember notes a group whose last broker has gone. Its store may hold waiting messages, so tools must not take the
// remaining groups for the whole cluster. The caller holds mu.
func (t *Table) remember(b *broker) {
	if len(t.absent) < maxAbsent {
		t.absent[b.BrokerName] = b.ClusterName
	}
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

func (s *Server) forgetAbsent(ex *remoting.Exchange) error {
	t, name := s.table, string(ex.Req.Body)
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.brokers[name]) > 0 {
		return remoting.Errorf(remoting.SystemError, "%s is registered: stop its brokers first", name)
	}
	if _, known := t.absent[name]; known {
		delete(t.absent, name)
		s.opts.Log.WithField("broker", name).Info("forgot an absent broker group")
	}
	return nil
}
