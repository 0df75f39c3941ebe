package pagefault

import (
	"slices"
	"strings"
	"sync"
)

// maxFiles bounds the files that a Watcher names.
const maxFiles = 20

type mapping struct {
	size       uintptr
	root, name string
}

// A fault has only an address, and all servers of a process share the addresses.
var (
	mu       sync.Mutex // also guards the watchers' fields
	mappings = make(map[uintptr]mapping)
	watchers []*Watcher
)

// Mapped says which file lies behind b.
func Mapped(b []byte, root, name string) {
	mu.Lock()
	defer mu.Unlock()
	mappings[addressOf(b)] = mapping{uintptr(len(b)), root, name}
}

// Unmapping undoes Mapped, before the addresses become free.
func Unmapping(b []byte) {
	mu.Lock()
	defer mu.Unlock()
	delete(mappings, addressOf(b))
}

func errorAt(address uintptr) *Error {
	mu.Lock()
	defer mu.Unlock()
	for start, m := range mappings {
		if address >= start && address-start < m.size {
			return &Error{m.root, m.name}
		}
	}
	return new(Error)
}

// A Watcher collects the faults below one directory.
type Watcher struct {
	root    string
	first   func(error)
	files   []string
	dirs    map[string]bool // the top directories of all such files
	stopped bool
}

// Watch begins to collect. first gets the first fault of each file, and must not call this package.
func Watch(root string, first func(error)) *Watcher {
	mu.Lock()
	defer mu.Unlock()
	w := &Watcher{root: root, first: first, dirs: make(map[string]bool)}
	watchers = append(watchers, w)
	return w
}

// Close ends the collecting.
func (w *Watcher) Close() error {
	mu.Lock()
	defer mu.Unlock()
	watchers = slices.DeleteFunc(watchers, func(other *Watcher) bool { return other == w })
	return nil
}

// Faults returns the files that have faulted, and whether a fault has ended a goroutine under Contain.
func (w *Watcher) Faults() (files []string, stopped bool) {
	mu.Lock()
	defer mu.Unlock()
	return slices.Clone(w.files), w.stopped
}

// FaultedIn reports whether a file below a top directory has faulted.
func (w *Watcher) FaultedIn(dir string) bool {
	mu.Lock()
	defer mu.Unlock()
	return w.dirs[dir]
}

// report tells the file's watchers. An unknown file was unmapped meanwhile, and may be that of any watcher.
func (e *Error) report(stopped bool) {
	mu.Lock()
	defer mu.Unlock()
	for _, w := range watchers {
		if e.File != "" && w.root != e.root {
			continue
		}
		dir, _, _ := strings.Cut(e.File, "/")
		w.dirs[dir] = true
		w.stopped = w.stopped || stopped
		if e.File != "" && len(w.files) < maxFiles && !slices.Contains(w.files, e.File) {
			w.files = append(w.files, e.File)
			w.first(e)
		}
	}
}
