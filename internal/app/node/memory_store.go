package node

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/base/memory"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// newMemory returns the files of an empty store in memory.
func newMemory() *region.Memory {
	m := region.NewMappedMemory()
	m.AppendOnly(store.CommitLogDir)
	return m
}

// inMemory reports whether the store is in memory.
func (i *Instance) inMemory() bool { return i.cfg.Test != nil && i.cfg.Test.Memory }

func (i *Instance) setMemory(m *region.Memory) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.memory = m
}

// dropMemory frees the store of a closed instance. Package testing keeps the cleanups of a parallel test, and with them the
// instance, until the whole run ends.
func (i *Instance) dropMemory() {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.memory != nil {
		i.memory, i.snapshots = region.NewMemory(), nil
	}
}

// currentMemory returns nil for a store on disk.
func (i *Instance) currentMemory() *region.Memory {
	i.mu.RLock()
	defer i.mu.RUnlock()
	return i.memory
}

// collectIfShort unmaps discarded stores if the process would pass half of its limit with some more bytes. They are outside
// the Go heap, so they never cause a collection themselves.
func collectIfShort(more int64) {
	if limit := memory.Resident().Bytes; limit > 0 && memory.Used()+more > limit/2 {
		runtime.GC() // what a sync.Pool refers to survives one collection
		debug.FreeOSMemory()
	}
}

// snapshotBytes returns the size of the logs of all snapshots.
func (i *Instance) snapshotBytes() (n int64) {
	i.mu.RLock()
	defer i.mu.RUnlock()
	for _, m := range i.snapshots {
		n += m.AppendedBytes()
	}
	return n
}

// The percentages of the memory limit that a copy may fill. A snapshot stays, and must leave room for sends and for its restore.
const snapshotPercent, restartPercent = 70, 90

// roomToCopy rejects the copy of a store that would have the process killed. Small copies always pass, because a test process
// can be large for other reasons.
func (i *Instance) roomToCopy(m *region.Memory, percent int64) error {
	if m == nil {
		return nil
	}
	size, limit := m.AppendedBytes(), memory.Resident().Bytes
	collectIfShort(size)
	if used := memory.Used(); limit > 0 && size+i.snapshotBytes() > limit/16 && used+size > limit/100*percent {
		return fmt.Errorf("%w: a copy of the store in memory needs %d MiB, and the process already uses %d of %d MiB; start it with more memory",
			control.ErrRefused, size>>20, used>>20, limit>>20)
	}
	return nil
}
