package replica

// Alone reports whether the broker belongs to no group, and so has never had a slave.
func (m *Member) Alone() bool { return m.view().mode == Alone }
