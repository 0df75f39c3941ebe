// Package memory determines the memory limit of the process, and keeps the requests and replies of all ports within a share
// of it.
package memory

// Limit is an amount of memory and what sets it.
type Limit struct {
	Bytes  int64
	Source string // "machine", "cgroup", "RLIMIT_DATA", "RLIMIT_AS" or the name of a key
}

// lower returns the lower of two limits. A limit of zero bytes is none.
func (l Limit) lower(other Limit) Limit {
	if other.Bytes > 0 && (l.Bytes <= 0 || other.usable() < l.usable()) {
		return other
	}
	return l
}

// Resident returns the limit of what the process keeps in RAM, cached files included: the lowest of its cgroups and
// the machine.
func Resident() Limit {
	return Limit{machineBytes(), "machine"}.lower(Limit{cgroupBytes(), "cgroup"})
}

// Choose returns what Detect finds, or the value of the key memoryLimit if that is lower.
func Choose(configured int64) Limit { return Detect().lower(Limit{configured, "memoryLimit"}) }
