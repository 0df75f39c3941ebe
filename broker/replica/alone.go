package replica

// Alone reports whether the broker belongs to no group, and so has never had a slave.
func (m *Member) Alone() bool { return m.view().mode == Alone }

// HasReplicas reports whether another broker may have this one's log. An open HA port does not say so.
func (m *Member) HasReplicas() bool {
	v := m.view()
	return v.mode == Controlled || v.hasPeers || v.epoch > 0 || (v.server != nil && len(v.server.Status().Replicas) > 0)
}
