package backup

import (
	"errors"
	"slices"
	"sync"

	"github.com/wheelmq/wheelmq/store/region"
)

// ErrBusy reports that another backup is using the server or the directory.
var ErrBusy = errors.New("another backup is running")

var errStopped = errors.New("the server has stopped")

// Source wraps the FS of a store on disk. It keeps the files of a snapshot readable after the store has replaced or
// removed them.
type Source struct {
	region.FS
	root string

	mu      sync.RWMutex // held for reading while a name changes
	current *Snapshot
	closed  bool
}

// NewSource wraps fs, whose files are in the directory root.
func NewSource(fs region.FS, root string) *Source { return &Source{FS: fs, root: root} }

// Remove implements region.FS.
func (s *Source) Remove(name string) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.current.retain(name)
	return s.FS.Remove(name)
}

// WriteFile implements region.FS.
func (s *Source) WriteFile(name string, data []byte) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.current.retain(name)
	return s.FS.WriteFile(name, data)
}

// ReadData implements region.ReadData.
func (s *Source) ReadData(name string, b []byte) (int, error) { return region.ReadData(s.FS, name, b) }

// WriteData implements region.WriteData.
func (s *Source) WriteData(name string, size, at int64, b []byte) error {
	return region.WriteData(s.FS, name, size, at, b)
}

// Log is the part of a store that a snapshot needs. Its methods must not block.
type Log interface {
	Epoch() uint64
	MaxCommitLogOffset() int64
}

// checkedLog is a Log that can look for damage; see store.Store.CheckLog.
type checkedLog interface {
	CheckLog(from, to int64) (damaged int, err error)
}

// Snapshot captures the store. The caller must close the result.
func (s *Source) Snapshot(log Log, nowMs int64) (*Snapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return nil, errStopped
	case s.current != nil:
		return nil, ErrBusy
	}
	snapshot := &Snapshot{source: s, summary: Summary{Format: format, Epoch: log.Epoch(), TimeMs: nowMs}}
	snapshot.log, _ = log.(checkedLog)
	if err := snapshot.capture(log); err != nil {
		release(snapshot.files...)
		return nil, err
	}
	s.current = snapshot
	return snapshot, nil
}

// HoldsRemovedLog reports whether a snapshot has yet to send a log file that the store has removed, and so keeps its space.
func (s *Source) HoldsRemovedLog() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.current != nil && slices.ContainsFunc(s.current.files, func(f *liveFile) bool {
		return f.inLog() && f.removed.Load() && !f.released.Load()
	})
}

// Close fails a running backup, because the next owner of the store does not retain its files.
func (s *Source) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	return nil
}

func (s *Source) err() error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return errStopped
	}
	return nil
}
