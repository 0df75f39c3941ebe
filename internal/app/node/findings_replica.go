package node

import (
	"slices"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/internal/model/finding"
)

// replicaFindings returns the problems of a broker that are findings of their own.
func replicaFindings(s *replica.Status) (list []finding.Finding) {
	for _, p := range s.Problems {
		if p.Kind != "" {
			f := p.Kind.Found(p.What, p.Remedy)
			f.Severity, f.Command = finding.Severity(p.State), p.Command
			f.Component = "replication"
			list = append(list, f)
		}
	}
	return list
}

// explains reports whether one of replicaFindings is the cause of a part's state.
func explains(cause finding.Finding, part string) bool {
	if cause.Component != "replication" || cause.Severity != finding.Down {
		return false
	}
	// Servers that are each other's controllers are also each other's name servers.
	lostServers := cause.Kind == finding.NoMajority && (part == "controller" || part == "registration")
	return lostServers || slices.Contains([]string{"replication", "network", "nameServer"}, part)
}

// unregisteredFindings is what the name server tells about a broker in its process that is cut off. Such a broker may have no
// role, and so be in no route through which a command could ask it.
func (n *node) unregisteredFindings() (list []finding.Finding) {
	s := n.cutOff.status.Load()
	if s == nil {
		return nil
	}
	for _, f := range replicaFindings(s) {
		switch {
		case f.Kind == finding.NoMajority:
			f.Brokers = []string{s.BrokerName + " at " + s.Address}
		case f.Severity == finding.Down: // its own rejection, which need not stop its group
			f = finding.Rejected(s.BrokerName, s.Address)
		}
		f.Clusters = []string{s.Cluster}
		list = append(list, f)
	}
	return list
}
