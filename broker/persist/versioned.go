package persist

import "sync"

// A File writes the versions of one table in their order, so that a large table can be written outside its lock.
type File struct {
	mu      sync.Mutex
	written int64
}

// Save writes a version of the table, unless that or a later one is written. Versions count from 1.
// A nil dir keeps nothing.
func (f *File) Save(dir Dir, name string, version int64, content any) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if dir == nil || version <= f.written {
		return nil
	}
	if err := dir.Save(name, content); err != nil {
		return err
	}
	f.written = version
	return nil
}
