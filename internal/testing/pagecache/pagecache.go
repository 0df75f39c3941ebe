// Package pagecache puts a simulated page cache in front of a file system, for tests that count or stall the reads of a store.
// It sees only the reads that go through region.Cache and Region.Fetch, which is how a server should read cold data.
package pagecache

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/store/region"
)

const (
	pageSize = 4096
	// maxRequest is the size at which a read counts as two.
	maxRequest = 128 << 10
	// readAround is what a page fault reads, as with Linux's default read-ahead.
	readAround = 128 << 10
)

// Counts describes reads from the disk.
type Counts struct{ Reads, Bytes int64 }

// FS is a file system whose pages are in memory until they are evicted. It is safe for concurrent use.
type FS struct {
	region.FS

	mu      sync.Mutex
	resumed *sync.Cond
	stalled string // prefix of the files whose reads do not complete, or ""
	files   map[string]*file
	counts  Counts
}

type pageState uint8

const (
	cached pageState = iota
	evicted
	requested
)

type file struct {
	name       string
	pages      []pageState
	prefaulted int // the end of the last range that the writer has prefaulted
}

// New returns an FS in front of disk.
func New(disk region.FS) *FS {
	f := &FS{FS: disk, files: make(map[string]*file)}
	f.resumed = sync.NewCond(&f.mu)
	return f
}

// Open implements region.FS.
func (f *FS) Open(name string, size int) (region.Region, error) {
	r, err := f.FS.Open(name, size)
	if err != nil {
		return nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if pages := (len(r.Bytes()) + pageSize - 1) / pageSize; f.files[name] == nil || len(f.files[name].pages) != pages {
		f.files[name] = &file{name: name, pages: make([]pageState, pages)}
	}
	return &cachedRegion{r, f, f.files[name]}, nil
}

// Evict evicts the first bytes of the files whose names begin with prefix, taken in the order of their names.
func (f *FS) Evict(prefix string, bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(f.files)) {
		for i := 0; strings.HasPrefix(name, prefix) && i < len(f.files[name].pages) && bytes >= pageSize; i++ {
			f.files[name].pages[i], bytes = evicted, bytes-pageSize
		}
	}
}

// Prefaulted reports whether the writer of the log in dir has prefaulted up to a log offset. A test waits for that before it evicts
// the log: the writer fetches each range before it prefaults it, and a goroutine that does so late brings evicted records back.
func (f *FS) Prefaulted(dir string, offset int64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, file := range f.files {
		start, err := strconv.ParseInt(strings.TrimPrefix(name, dir+"/"), 10, 64)
		if err == nil && file.prefaulted > 0 && start+int64(file.prefaulted) >= offset {
			return true
		}
	}
	return false
}

// Stall keeps the reads of the files whose names begin with prefix from completing, until it is called with "".
func (f *FS) Stall(prefix string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stalled = prefix
	f.resumed.Broadcast()
}

// TakeCounts returns the reads since the last call.
func (f *FS) TakeCounts() (c Counts) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c, f.counts = f.counts, Counts{}
	return c
}

type cachedRegion struct {
	region.Region
	fs   *FS
	file *file
}

func (r *cachedRegion) pages(from, to int) []pageState {
	end := min((to+pageSize-1)/pageSize, len(r.file.pages))
	return r.file.pages[min(max(from, 0)/pageSize, end):end]
}

// request counts the reads that bring the evicted pages of a range into memory. It needs the lock.
func (r *cachedRegion) request(from, to int) {
	pages, adjacent := r.pages(from, to), 0
	for i := range pages {
		if pages[i] != evicted {
			adjacent = 0
			continue
		}
		if adjacent%(maxRequest/pageSize) == 0 {
			r.fs.counts.Reads++
		}
		pages[i] = requested
		r.fs.counts.Bytes += pageSize
		adjacent++
	}
}

func (r *cachedRegion) stalled() bool {
	return r.fs.stalled != "" && strings.HasPrefix(r.file.name, r.fs.stalled)
}

// Fetch implements region.Region.
func (r *cachedRegion) Fetch(from, to int) {
	r.fs.mu.Lock()
	defer r.fs.mu.Unlock()
	r.request(from, to)
}

// Prefault implements region.Region.
func (r *cachedRegion) Prefault(from, to int) {
	r.Region.Prefault(from, to)
	r.fs.mu.Lock()
	defer r.fs.mu.Unlock()
	r.file.prefaulted = to
}

// Resident implements region.Cache.
func (r *cachedRegion) Resident(from, to int) bool {
	r.fs.mu.Lock()
	defer r.fs.mu.Unlock()
	pages := r.pages(from, to)
	return !slices.Contains(pages, evicted) && !(r.stalled() && slices.Contains(pages, requested))
}

// Await implements region.Cache. A page that nobody has requested causes a page fault.
func (r *cachedRegion) Await(from, to int) {
	r.fs.mu.Lock()
	defer r.fs.mu.Unlock()
	pages := r.pages(from, to)
	for i := range pages {
		if at := from + i*pageSize; pages[i] == evicted {
			r.request(at-readAround/2, at+readAround/2)
		}
		for pages[i] == requested && r.stalled() {
			r.fs.resumed.Wait()
		}
		pages[i] = cached
	}
}

// Evict implements region.Cache.
func (r *cachedRegion) Evict(from, to int) {
	r.fs.mu.Lock()
	defer r.fs.mu.Unlock()
	pages := r.pages(from, to)
	for i := range pages {
		pages[i] = evicted
	}
}
