package changes

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/broker/persist"
)

// Unsaved holds the files that a full disk has refused while an acknowledged change was applied. A table undoes a change
// when the save fails. That is right for a request, and wrong for a slave that may be the next master. The zero value is
// ready.
type Unsaved struct {
	applying atomic.Bool

	mu    sync.Mutex // serialises the saves; guards files
	files map[string]func() error
}

// Dir wraps dir so that a refused save can be repeated later. A table must not modify a value after saving it.
func (u *Unsaved) Dir(dir persist.Dir) persist.Dir { return deferringDir{dir, u} }

type deferringDir struct {
	persist.Dir
	unsaved *Unsaved
}

// Save succeeds during an acknowledged change even if the file must be written later.
func (d deferringDir) Save(name string, v any) error {
	u := d.unsaved
	u.mu.Lock()
	defer u.mu.Unlock()
	err := d.Dir.Save(name, v)
	switch {
	case err == nil:
		delete(u.files, name)
	case u.applying.Load():
		if u.files == nil {
			u.files = make(map[string]func() error)
		}
		u.files[name] = func() error { return d.Dir.Save(name, v) }
		return nil
	}
	return err
}

// during runs the application of acknowledged rows. Calls do not overlap.
func (u *Unsaved) during(apply func() error) error {
	u.applying.Store(true)
	defer u.applying.Store(false)
	return apply()
}

// flush writes the files that are due.
func (u *Unsaved) flush() (err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for name, save := range u.files {
		if failed := save(); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		delete(u.files, name)
	}
	return err
}

// flush saves the refused files and the wanted kinds. Until that succeeds, a start applies the records again.
func (s *Service) flush(wanted func(*kind) bool) error {
	err := s.opts.Unsaved.flush()
	for _, k := range s.kinds {
		if k.flush != nil && wanted(k) {
			err = errors.Join(err, k.flush())
		}
	}
	return err
}
