package store

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/internal/base/descriptors"
	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/store/region"
)

// file is a commit log or consume queue file. The first hold maps it; the budget or discard unmaps it.
type file struct {
	fs     region.FS
	budget *mapBudget
	name   string
	start  int64 // offset of its first byte in the log or queue
	size   int64 // bytes

	// users counts the holders, plus one while the file is mapped; 0: not mapped.
	users   atomic.Int64
	touched atomic.Bool // held since the last trim
	// writing keeps the file mapped: its pages are written without a hold.
	writing atomic.Bool
	// short marks the file of a short queue. Most of that file is a hole, and read-ahead would cache up to a hundred pages of zeros.
	short   atomic.Bool
	release func()

	mu     sync.Mutex // guards gone, and region and b while users is 0
	gone   bool
	region region.Region
	b      []byte

	edition edition
}

func newFile(fs region.FS, b *mapBudget, name string, start, size int64) *file {
	f := &file{fs: fs, budget: b, name: name, start: start, size: size}
	f.release = f.drop
	return f
}

// fileAt returns the one of ascending, contiguous files of one size that holds an offset, or nil.
func fileAt(files []*file, offset int64) *file {
	if len(files) == 0 || offset < files[0].start {
		return nil
	}
	// Nearly all calls are for the last file, and a division is slow.
	last := files[len(files)-1]
	switch {
	case offset < last.start:
		return files[(offset-files[0].start)/last.size]
	case offset-last.start < last.size:
		return last
	}
	return nil
}

var errDeleted = errors.New("the file is deleted")

// hold keeps the file mapped until drop. It fails when the file is gone or cannot be mapped.
func (f *file) hold() error {
	pagefault.Arm()
	for {
		n := f.users.Load()
		if n == 0 {
			f.budget.makeRoom()
			if mapped, err := f.mapIn(); mapped || err != nil {
				return err
			}
			continue
		}
		if f.users.CompareAndSwap(n, n+1) {
			if !f.touched.Load() {
				f.touched.Store(true)
			}
			return nil
		}
	}
}

// mapIn maps the file for its first holder. It returns false if another goroutine did.
func (f *file) mapIn() (mapped bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.gone {
		return false, fmt.Errorf("store: %s: %w", f.name, errDeleted)
	}
	if f.users.Load() > 0 {
		return false, nil
	}
	r, err := f.fs.Open(f.name, int(f.size))
	if err != nil {
		return false, err
	}
	if f.short.Load() {
		region.ReadAhead(r, false)
	}
	f.region, f.b = r, r.Bytes()
	f.touched.Store(true)
	f.users.Store(2)
	f.budget.add(f)
	return true, nil
}

// endShort lets the system read ahead in the file.
func (f *file) endShort() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.short.Swap(false) && f.region != nil {
		region.ReadAhead(f.region, true)
	}
}

// drop ends a hold.
func (f *file) drop() {
	if f.users.Add(-1) == 0 {
		f.mu.Lock()
		f.unmap()
		f.mu.Unlock()
	}
}

// unmap requires mu and no users.
func (f *file) unmap() {
	// Unmapping a valid mapping cannot fail.
	_ = f.region.Close()
	f.region, f.b = nil, nil
}

// evict unmaps an unused file and reports whether the file is now unmapped.
func (f *file) evict() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.gone {
		return true
	}
	if f.writing.Load() || !f.users.CompareAndSwap(1, 0) {
		return false
	}
	// The last holder may have opened the file for writing between the two checks above.
	if f.writing.Load() {
		f.users.Store(1)
		return false
	}
	f.unmap()
	return true
}

// discard unmaps the file permanently after its last holder. It does not remove it from disk.
func (f *file) discard() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.gone {
		return
	}
	f.gone = true
	if f.users.Load() > 0 && f.users.Add(-1) == 0 {
		f.unmap()
	}
}

// sync makes a byte range durable. A file that retention deleted meanwhile needs no sync.
func (f *file) sync(from, to int64) error {
	_, err := descriptors.Retry(func() (*file, error) { return f, f.hold() })
	if errors.Is(err, errDeleted) {
		return nil
	} else if err != nil {
		return err
	}
	defer f.drop()
	return f.region.Sync(int(from), int(to))
}

// slice passes the caller's hold on to the bytes that find returns, if all are readable. An error ends the hold.
func (f *file) slice(find func() ([]byte, error)) (_ Slice, err error) {
	defer func() {
		if err != nil {
			f.drop()
		}
	}()
	defer CatchFault(&err)
	b, err := find()
	if err != nil {
		return Slice{}, err
	}
	pagefault.Touch(b)
	return Slice{Bytes: b, release: f.release}, nil
}

// removeBelow removes the files of a log or a queue that start below an offset. It lists the directory to find those whose
// removal failed earlier, and syncs each removal, because a gap would invalidate all later files.
func removeBelow(fs region.FS, dir string, offset int64) error {
	entries, err := fs.List(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if start, ok := queueFileStart(e); !ok || start >= offset || e.Name != fmt.Sprintf("%020d", start) {
			continue
		}
		if err := fs.Remove(dir + "/" + e.Name); err != nil {
			return err
		}
		if err := fs.SyncDir(dir); err != nil {
			return err
		}
	}
	return nil
}
