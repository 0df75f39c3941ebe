package region

import (
	"fmt"
	"path"
	"sync"

	"github.com/wheelmq/wheelmq/internal/disk/osfile"
)

// Faults decides when a Faulty fails. Its methods run on every such call and must be fast.
type Faults interface {
	// NoSpace returns an error while the disk should be full.
	NoSpace() error
	// NoSync returns an error while syncs should fail.
	NoSync() error
}

// Faulty wraps an FS to simulate a full disk and failing syncs. While the disk is full, only removals free space.
type Faulty struct {
	FS
	faults Faults

	mu    sync.Mutex // guards freed
	freed int64      // bytes freed while full and not reused

	refusedAt *sync.Map // by file name, the offset from which a file was refused its space
}

// NewFaulty wraps an FS.
func NewFaulty(over FS, faults Faults) *Faulty {
	return &Faulty{FS: over, faults: faults, refusedAt: new(sync.Map)}
}

// Open implements FS.
func (f *Faulty) Open(name string, size int) (Region, error) {
	r, err := f.FS.Open(name, size)
	if err != nil {
		return nil, err
	}
	return faultyRegion{Region: r, tree: f, name: name}, nil
}

// Remove implements FS.
func (f *Faulty) Remove(name string) error {
	end, wasRefused := f.refusedAt.LoadAndDelete(name)
	if f.faults.NoSpace() == nil {
		return f.FS.Remove(name)
	}
	size, err := f.size(name)
	if err != nil {
		return err
	}
	if wasRefused { // the rest of the file is a hole
		size = min(size, end.(int64))
	}
	if err := f.FS.Remove(name); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.freed += size
	return nil
}

// size returns a file's size, or 0 for a directory or a missing file.
func (f *Faulty) size(name string) (int64, error) {
	entries, err := f.List(path.Dir(name))
	if err != nil {
		return 0, err
	}
	for _, e := range entries {
		if e.Name == path.Base(name) && !e.Dir {
			return e.Size, nil
		}
	}
	return 0, nil
}

// take checks that size bytes are free and, if keep, uses them up.
func (f *Faulty) take(name string, size int64, keep bool) error {
	why := f.faults.NoSpace()
	f.mu.Lock()
	defer f.mu.Unlock()
	if why == nil {
		f.freed = 0
		return nil
	}
	if f.freed < size {
		return fmt.Errorf("region: reserve %d bytes for %s: %w %w", size, name, ErrNoSpace, why)
	}
	if keep {
		f.freed -= size
	}
	return nil
}

func (f *Faulty) noSync(name string) error {
	if err := f.faults.NoSync(); err != nil {
		return fmt.Errorf("region: sync %s: %w", name, err)
	}
	return nil
}

// WriteFile implements FS. The file that is replaced gives its space back.
func (f *Faulty) WriteFile(name string, data []byte) error {
	if err := f.take(name, int64(len(data)), false); err != nil {
		return err
	}
	if err := f.noSync(name); err != nil {
		return err
	}
	return f.FS.WriteFile(name, data)
}

// SyncDir implements FS.
func (f *Faulty) SyncDir(dir string) error {
	if err := f.noSync(dir); err != nil {
		return err
	}
	return f.FS.SyncDir(dir)
}

// SyncAll implements FS.
func (f *Faulty) SyncAll() error {
	if err := f.noSync("all"); err != nil {
		return err
	}
	return f.FS.SyncAll()
}

// Space implements FS. During a simulated full disk it returns the used bytes with ErrNoSpace, so that retention deletes nothing.
func (f *Faulty) Space() (Space, error) {
	space, err := f.FS.Space()
	if why := f.faults.NoSpace(); why != nil {
		return Space{Used: space.Used}, fmt.Errorf("region: %w %w", ErrNoSpace, why)
	}
	return space, err
}

type faultyRegion struct {
	Region
	tree *Faulty
	name string
}

func (r faultyRegion) Reserve(from, to int) error {
	if there, ok := r.Region.(spaceReporter); !ok || !there.hasSpace(from, to) {
		if err := r.tree.take(r.name, int64(max(0, to-from)), true); err != nil {
			r.tree.refusedAt.Store(r.name, int64(from))
			return err
		}
		r.tree.refusedAt.Delete(r.name)
	}
	return r.Region.Reserve(from, to)
}

// spaceReporter is a Region that knows whether a range is already reserved.
type spaceReporter interface {
	hasSpace(from, to int) bool
}

func (f *memoryFile) hasSpace(from, to int) bool {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	for page := from / memoryPage; page*memoryPage < to; page++ {
		if !f.isReserved(page) {
			return false
		}
	}
	return true
}

// hasSpace uses the file's block count, since space is reserved from the start.
func (r *osRegion) hasSpace(_, to int) bool {
	file, err := osfile.Stat(r.path)
	return err == nil && file.Allocated >= int64(to)
}

func (r faultyRegion) Sync(from, to int) error {
	if err := r.tree.noSync(r.name); err != nil {
		return err
	}
	return r.Region.Sync(from, to)
}
