package liteset

import (
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/internal/base/memory"
)

// maxRemovalsSize bounds the removals that wait for one broker, in bytes. That broker may be gone for good.
const maxRemovalsSize = 256 << 10

// removals are the partial removals that a broker has not answered. A complete set cannot stand in for them: the proxy
// may not have one yet, and only a removal resets an offset.
type removals struct {
	holding  *memory.Holding
	versions map[string]int64
	size     int
}

// note remembers that the broker must still unsubscribe the client from these lite topics. It skips a name for which
// there is no room. That subscription ends when the client next sends its complete set.
func (r *removals) note(names []string, version int64) {
	for _, name := range names {
		if r.has(name) || r.reserve(len(name)+nameCost) {
			r.versions[name] = version
		}
	}
}

func (r *removals) reserve(size int) bool {
	if r.size+size > maxRemovalsSize {
		return false
	}
	if !r.holding.Add(size) {
		r.holding.Add(-size)
		return false
	}
	if r.versions == nil {
		r.versions = make(map[string]int64)
	}
	r.size += size
	return true
}

func (r *removals) has(name string) bool {
	_, waits := r.versions[name]
	return waits
}

// with returns the names that wait and further ones, each once.
func (r *removals) with(further []string) []string {
	names := slices.AppendSeq(slices.Clone(further), maps.Keys(r.versions))
	slices.Sort(names)
	return slices.Compact(names)
}

func (r *removals) forget(name string) {
	if !r.has(name) {
		return
	}
	delete(r.versions, name)
	r.size -= len(name) + nameCost
	r.holding.Add(-len(name) - nameCost)
	if len(r.versions) == 0 {
		r.versions = nil // a map keeps the room of deleted entries
	}
}

// answered forgets the removals up to a version.
func (r *removals) answered(version int64) {
	for name, noted := range r.versions {
		if noted <= version {
			r.forget(name)
		}
	}
}
