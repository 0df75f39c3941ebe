package region

import (
	"bytes"
	"fmt"
	"math"
	"path"
	"runtime"
	"slices"
	"sort"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/internal/base/offheap"
)

// Memory is an in-memory FS for tests and memory-backed brokers. It also tracks the synced state, for PowerCut.
type Memory struct {
	mu    sync.Mutex             // guards the fields below
	names map[string]*memoryFile // as the process sees them
	kept  map[string]*memoryFile // as of the last SyncDir of each directory
	moves []dirChange            // changes from kept to names, in order
	limit int64                  // disk size in bytes; 0: unlimited
	used  int64                  // reserved bytes

	appendOnly string // a directory; see AppendOnly

	mapped bool // large files are outside of the Go heap
	onSync func()
}

// dirChange is an unsynced directory change. A nil file removes the name; from is the old name of a rename.
type dirChange struct {
	name, from string
	file       *memoryFile
}

// NewMemory returns an empty Memory.
func NewMemory() *Memory {
	return &Memory{names: make(map[string]*memoryFile), kept: make(map[string]*memoryFile)}
}

// NewMappedMemory returns an empty Memory whose large files live outside the Go heap. Unwritten pages cost nothing,
// and a file is freed when it becomes unreachable.
func NewMappedMemory() *Memory {
	m := NewMemory()
	m.mapped = true
	return m
}

// mappedFrom is the smallest file size that gets its own mapping.
const mappedFrom = 64 << 10

// zeros returns memory for a file.
func (m *Memory) zeros(f *memoryFile, size int) []byte {
	if m.mapped && size >= mappedFrom {
		if b := offheap.Map(size); b != nil {
			runtime.AddCleanup(f, offheap.Unmap, b)
			return b
		}
	}
	return make([]byte, size)
}

// OnSync registers fn to run before every sync of a region, small file or directory. Call it before using m. fn may
// use m, including PowerCut.
func (m *Memory) OnSync(fn func()) { m.onSync = fn }

func (m *Memory) syncPoint() {
	if m.onSync != nil {
		m.onSync()
	}
}

// Open implements FS.
func (m *Memory) Open(name string, size int) (Region, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.names[name]
	if f == nil {
		if size <= 0 {
			return nil, fmt.Errorf("region: %s: %w", name, ErrNotExist)
		}
		f = &memoryFile{fs: m, appendOnly: path.Dir(name) == m.appendOnly}
		m.put(name, f)
	}
	f.grow(size)
	if len(f.b) == 0 {
		return nil, fmt.Errorf("region: %s: an empty file cannot be mapped", name)
	}
	return f, nil
}

// put links a file and creates its directories. Caller holds mu.
func (m *Memory) put(name string, f *memoryFile) {
	if dir := path.Dir(name); dir != "." {
		if m.names[dir] == nil {
			m.put(dir, &memoryFile{fs: m, dir: true})
		}
		f.parent = m.names[dir]
	}
	m.names[name] = f
	m.moves = append(m.moves, dirChange{name: name, file: f})
}

// List implements FS.
func (m *Memory) List(dir string) ([]Entry, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	dir = path.Clean(dir)
	var entries []Entry
	for name, f := range m.names {
		if (dir == "." || strings.HasPrefix(name, dir)) && path.Dir(name) == dir { // the prefix is the cheaper test
			entries = append(entries, Entry{Name: path.Base(name), Dir: f.dir, Size: int64(len(f.b))})
		}
	}
	sort.Slice(entries, func(i, j int) bool { return entries[i].Name < entries[j].Name })
	return entries, nil
}

// Remove implements FS.
func (m *Memory) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	var gone []string
	for n := range m.names {
		if n == name || strings.HasPrefix(n, name+"/") {
			gone = append(gone, n)
		}
	}
	sort.Sort(sort.Reverse(sort.StringSlice(gone))) // entries before their directory
	for _, n := range gone {
		m.used -= m.names[n].reservedBytes()
		delete(m.names, n)
		m.moves = append(m.moves, dirChange{name: n})
	}
	return nil
}

// ReadFile implements FS.
func (m *Memory) ReadFile(name string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.names[name]
	if f == nil || f.dir {
		return nil, fmt.Errorf("region: %s: %w", name, ErrNotExist)
	}
	return append([]byte(nil), f.b...), nil
}

// SyncDir implements FS.
func (m *Memory) SyncDir(dir string) error {
	m.syncPoint()
	m.mu.Lock()
	defer m.mu.Unlock()
	dir = path.Clean(dir)
	var rest []dirChange
	for _, v := range m.moves {
		if in := path.Dir(v.name); in == dir || in == "." || strings.HasPrefix(dir, in+"/") {
			v.apply(m.kept)
		} else {
			rest = append(rest, v)
		}
	}
	m.moves = rest
	return nil
}

// SyncAll implements FS. One OnSync call suffices, because a power cut there can lose any subset.
func (m *Memory) SyncAll() error {
	m.syncPoint()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, v := range m.moves {
		v.apply(m.kept)
	}
	m.moves = nil
	for _, f := range m.names {
		f.mu.Lock()
		f.sizeSynced()
		if f.appendOnly {
			f.syncAppended(len(f.b))
		} else {
			copyChanged(f.synced, f.b)
		}
		f.mu.Unlock()
	}
	return nil
}

// copyChanged copies only differing pages, so unwritten ones stay unallocated.
func copyChanged(to, from []byte) {
	for at := 0; at < len(from); at += memoryPage {
		end := min(at+memoryPage, len(from))
		if !bytes.Equal(to[at:end], from[at:end]) {
			copy(to[at:end], from[at:end])
		}
	}
}

func (v dirChange) apply(names map[string]*memoryFile) {
	delete(names, v.from)
	if v.file == nil {
		delete(names, v.name)
	} else {
		names[v.name] = v.file
	}
}

// WriteFile implements FS with the same steps as OS, so a power cut can interrupt each.
func (m *Memory) WriteFile(name string, data []byte) error {
	f := m.stage(name, data)
	if err := f.Sync(0, len(data)); err != nil {
		return err
	}
	return m.commit(name, f)
}

// WriteFileUnsynced is WriteFile without the content sync. Power-cut tests plant this bug to check that they detect
// it.
func (m *Memory) WriteFileUnsynced(name string, data []byte) error {
	return m.commit(name, m.stage(name, data))
}

func staged(name string) string { return name + ".tmp" }

func (m *Memory) stage(name string, data []byte) *memoryFile {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := &memoryFile{fs: m, b: append([]byte(nil), data...)}
	m.put(staged(name), f)
	return f
}

func (m *Memory) commit(name string, f *memoryFile) error {
	m.mu.Lock()
	delete(m.names, staged(name))
	m.names[name] = f
	m.moves = append(m.moves, dirChange{name: name, from: staged(name), file: f})
	m.mu.Unlock()
	return m.SyncDir(path.Dir(name))
}

// SetLimit sets the disk size in bytes; 0 means unlimited.
func (m *Memory) SetLimit(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.limit = bytes
}

// Space implements FS. An unlimited disk always appears empty.
func (m *Memory) Space() (Space, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.limit == 0 {
		return Space{Free: math.MaxInt64 / 2}, nil
	}
	return Space{Used: m.used, Free: max(0, m.limit-m.used)}, nil
}

// memoryPage is the unit of space accounting and write-back.
const memoryPage = 4096

// memoryFile is a file, small or mapped, or a directory.
type memoryFile struct {
	fs       *Memory
	dir      bool
	parent   *memoryFile // nil at the top level
	b        []byte
	reserved []bool // by page; guarded by fs.mu

	appendOnly bool // synced stays blank, and the durable content is b up to durableEnd

	mu         sync.Mutex     // guards the fields below
	synced     []byte         // durable content; shorter than b until the size is synced
	durableEnd int            // see appendOnly
	failing    bool           // see FailSyncs
	dropped    map[int][]byte // by page, the content that a failed sync has left in memory only
}

// grow makes the file size bytes long when it is shorter.
func (f *memoryFile) grow(size int) {
	if size > len(f.b) {
		f.b = f.extended(f.b, size)
	}
}

// extended returns b with zeros up to size. It doubles the capacity, so that a file can grow in many small steps.
func (f *memoryFile) extended(b []byte, size int) []byte {
	if size <= cap(b) {
		return b[:size]
	}
	grown := f.fs.zeros(f, max(size, 2*len(b)))
	copyChanged(grown, b)
	return grown[:size]
}

func (f *memoryFile) Bytes() []byte { return f.b }

func (f *memoryFile) Reserve(from, to int) error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	for page := from / memoryPage; page*memoryPage < to; page++ {
		if f.isReserved(page) {
			continue
		}
		if f.fs.limit > 0 && f.fs.used+memoryPage > f.fs.limit {
			return fmt.Errorf("region: reserve %d bytes: %w", to-from, ErrNoSpace)
		}
		for len(f.reserved) <= page {
			f.reserved = append(f.reserved, false)
		}
		f.reserved[page] = true
		f.fs.used += memoryPage
	}
	return nil
}

// isReserved requires fs.mu.
func (f *memoryFile) isReserved(page int) bool { return page < len(f.reserved) && f.reserved[page] }

// reservedBytes requires fs.mu.
func (f *memoryFile) reservedBytes() (sum int64) {
	for _, reserved := range f.reserved {
		if reserved {
			sum += memoryPage
		}
	}
	return sum
}

// Sync makes exactly the range durable, not the whole pages that a kernel would write.
func (f *memoryFile) Sync(from, to int) error {
	f.fs.syncPoint()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sizeSynced()
	if f.appendOnly && !f.failing {
		f.syncAppended(to)
		return nil
	}
	if f.failing || len(f.dropped) > 0 {
		return f.syncAfterFailure(from, to)
	}
	for at := from; at < to; at += memoryPage {
		end := min(at+memoryPage, to)
		if !bytes.Equal(f.synced[at:end], f.b[at:end]) { // an unwritten page takes no memory
			copy(f.synced[at:end], f.b[at:end])
		}
	}
	return nil
}

// sizeSynced makes the size durable. Caller holds mu.
func (f *memoryFile) sizeSynced() {
	if len(f.b) > len(f.synced) {
		f.synced = f.extended(f.synced, len(f.b))
	}
}

// Blank implements Region. It zeroes the range, so that tests catch a caller that needs the old content.
func (f *memoryFile) Blank(from, to int) {
	to = min(to, len(f.b))
	for page := range slices.Chunk(f.b[min(from, to):to], memoryPage) {
		if !isZero(page) { // an unwritten page takes no memory
			clear(page)
		}
	}
}

// Fetch implements Region.
func (f *memoryFile) Fetch(int, int) {}

// Written implements Region. It reports the whole remainder.
func (f *memoryFile) Written(after int) (from, to int) { return min(after, len(f.b)), len(f.b) }

// Zero implements Region. It leaves the work to the caller.
func (f *memoryFile) Zero(int, int) bool { return false }

func (f *memoryFile) Close() error { return nil }
