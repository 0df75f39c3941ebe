package region

import (
	"bytes"
	"fmt"
	"strings"
	"syscall"
)

// FailSyncs makes the syncs of the existing regions below a directory fail as on Linux, or ends that. The pages of a
// failed sync stay readable, and later syncs succeed without writing them until they change or are prefaulted.
func (m *Memory) FailSyncs(dir string, fail bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, f := range m.names {
		if strings.HasPrefix(name, dir+"/") {
			f.mu.Lock()
			f.failing = fail
			f.mu.Unlock()
		}
	}
}

// syncAfterFailure is Sync for a file that FailSyncs has touched. Caller holds mu.
func (f *memoryFile) syncAfterFailure(from, to int) error {
	if f.dropped == nil {
		f.dropped = make(map[int][]byte)
	}
	for page := from / memoryPage; page*memoryPage < to; page++ {
		start, end := page*memoryPage, min((page+1)*memoryPage, len(f.b))
		switch {
		case f.failing:
			f.dropped[page] = bytes.Clone(f.b[start:end])
		case !bytes.Equal(f.dropped[page], f.b[start:end]):
			delete(f.dropped, page)
			copy(f.synced[start:end], f.b[start:end])
		}
	}
	if f.failing {
		return fmt.Errorf("region: sync: %w", syscall.EIO)
	}
	return nil
}

// Prefault implements Region. Like a write, it makes pages count as changed.
func (f *memoryFile) Prefault(from, to int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for page := range f.dropped {
		if page >= from/memoryPage && page*memoryPage < to {
			delete(f.dropped, page)
		}
	}
}
