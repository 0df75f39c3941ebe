package store

import (
	"cmp"
	"path/filepath"

	"github.com/wheelmq/wheelmq/internal/disk/stray"
)

// Tuning holds the Options of the same names, which may change while the store is open.
type Tuning struct {
	FlushIntervalMs, FlushThoroughMs, SyncFlushTimeoutMs int64
	MaxMsgsNumBatch                                      int
}

// Tune replaces the tuning. An interval that has begun keeps its length.
func (s *Store) Tune(t Tuning) { s.tuning.Store(&t) }

// CheckSizes rejects the file sizes that Open would reject, without opening the store.
func (o *Options) CheckSizes() error {
	if logs, _ := stray.ReadDir(filepath.Join(o.Dir, CommitLogDir)); len(logs) > 0 {
		return o.validateSizes() // an existing log keeps its file size
	}
	return cmp.Or(o.validateSizes(), fitsBodies(o.MaxMessageSize, int64(o.CommitLogFileSize)))
}
