package timer

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"sync"

	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/store/region"
)

const (
	defaultChunkSize = 4 << 20
	// chunkStep is the disk space reserved at a time, bytes.
	chunkStep = 128 << 10
)

// timerLog is an append-only sequence of blocks in chunk files of equal size. Positions continue across files, and no
// block spans two. Any chunk is deleted once no slot needs it.
type timerLog struct {
	fs        region.FS
	dir       string
	chunkSize int64
	chunks    []*chunk // in order
	end       int64    // position of the next block

	mu       sync.Mutex // guards the fields below, which Sync uses concurrently
	marked   int64      // end of the log in the last state
	unsynced []span     // ranges below marked that are not durable
	newNames bool       // the directory needs a sync
	dropped  []*chunk   // obsolete, but a saved state may reference them
}

// chunk is one mapped file of a timerLog.
type chunk struct {
	base     int64 // position of its first byte
	region   region.Region
	reserved int // end of the reserved disk space
	readers  int // open readers; they prevent deletion
}

// span is a written part of a chunk.
type span struct {
	chunk    *chunk
	from, to int
}

func chunkName(base int64) string { return fmt.Sprintf("%020d", base) }

func (l *timerLog) path(c *chunk) string { return path.Join(l.dir, chunkName(c.base)) }

// openTimerLog opens the chunks that saved references and deletes all others.
func openTimerLog(opts Options, saved *State) (*timerLog, error) {
	l := &timerLog{fs: opts.FS, dir: path.Join(opts.Dir, "timerlog"), chunkSize: int64(opts.ChunkSize)}
	var named []int64
	if saved != nil {
		l.end = saved.LogEnd
		l.marked = saved.LogEnd
		l.chunkSize = int64(saved.ChunkSize)
		named = saved.Chunks
	}
	found, err := l.fs.List(l.dir)
	if err != nil {
		return nil, err
	}
	sizes := make(map[int64]int64, len(found))
	for _, e := range found {
		base, err := strconv.ParseInt(e.Name, 10, 64)
		if err == nil && slices.Contains(named, base) {
			sizes[base] = e.Size
			continue
		}
		if err == nil && saved == nil {
			l.startAfter(base + e.Size)
		}
		if err := l.fs.Remove(path.Join(l.dir, e.Name)); err != nil {
			return nil, err
		}
	}
	for _, base := range named {
		if err := l.openChunk(base, sizes[base]); err != nil {
			return nil, errors.Join(err, l.close())
		}
	}
	return l, nil
}

// startAfter starts a new log after the files of a discarded one, so that an old state cannot match new blocks.
func (l *timerLog) startAfter(pos int64) {
	if pos > 0 && pos < math.MaxInt64/2 {
		l.end = max(l.end, (pos+l.chunkSize-1)/l.chunkSize*l.chunkSize)
		l.marked = l.end
	}
}

func (l *timerLog) openChunk(base, size int64) error {
	c := &chunk{base: base}
	if size != l.chunkSize {
		return fmt.Errorf("%w: %s has %d bytes, not %d", ErrDamaged, l.path(c), size, l.chunkSize)
	}
	var err error
	if c.region, err = l.fs.Open(l.path(c), int(size)); err != nil {
		return err
	}
	l.chunks = append(l.chunks, c)
	return nil
}

// append writes a block and returns its position. It leaves a file whose page fails. An error adds no block.
func (l *timerLog) append(second, prev int64, entries entryList) (pos int64, err error) {
	if pos, err = l.write(second, prev, entries); !pagefault.Is(err) {
		return pos, err
	}
	l.rotate()
	return l.write(second, prev, entries)
}

func (l *timerLog) write(second, prev int64, entries entryList) (pos int64, err error) {
	defer pagefault.Arm().Catch(&err)
	size := int64(entries.blockSize())
	pos = l.end
	if left := l.chunkSize - pos%l.chunkSize; left < size {
		pos += left
	}
	c, err := l.writable(pos, int(size))
	if err != nil {
		return none, err
	}
	putBlock(c.region.Bytes()[pos-c.base:], second, prev, entries)
	l.end = pos + size
	return pos, nil
}

// writable returns the last chunk, or a new one, with size bytes reserved at pos.
func (l *timerLog) writable(pos int64, size int) (*chunk, error) {
	base := pos - pos%l.chunkSize
	if n := len(l.chunks); n > 0 && l.chunks[n-1].base == base {
		c := l.chunks[n-1]
		return c, l.reserve(c, int(pos-base), size)
	}
	c := &chunk{base: base}
	var err error
	if c.region, err = l.fs.Open(l.path(c), int(l.chunkSize)); err != nil {
		return nil, fmt.Errorf("timer: %w", err)
	}
	if err := l.reserve(c, int(pos-base), size); err != nil {
		return nil, errors.Join(err, c.region.Close(), l.fs.Remove(l.path(c)))
	}
	l.chunks = append(l.chunks, c)
	return c, nil
}

// reserve allocates disk space for size bytes of a chunk, at least chunkStep at a time.
func (l *timerLog) reserve(c *chunk, at, size int) error {
	if at+size <= c.reserved {
		return nil
	}
	// Space is reserved from the first byte written since the file was opened.
	from := at
	if c.reserved > 0 {
		from = c.reserved
	}
	to := min(max(at+size, from+chunkStep), int(l.chunkSize))
	if err := c.region.Reserve(from, to); err != nil {
		return fmt.Errorf("timer: %w", err)
	}
	c.region.Blank(from, to)
	c.reserved = to
	return nil
}

// rotate makes the next block start a new file.
func (l *timerLog) rotate() {
	if n := len(l.chunks); n > 0 {
		l.end = max(l.end, l.chunks[n-1].base+l.chunkSize)
	}
}

// index returns the index in l.chunks of the chunk that holds pos.
func (l *timerLog) index(pos int64) int {
	i, _ := slices.BinarySearchFunc(l.chunks, pos-pos%l.chunkSize, compareBase)
	return i
}

func compareBase(c *chunk, base int64) int { return cmp.Compare(c.base, base) }

// find returns the chunk that holds pos, or nil.
func (l *timerLog) find(pos int64) *chunk {
	if pos < 0 || pos >= l.end {
		return nil
	}
	i, ok := slices.BinarySearchFunc(l.chunks, pos-pos%l.chunkSize, compareBase)
	if !ok {
		return nil
	}
	return l.chunks[i]
}

// blockRef locates a block.
type blockRef struct {
	chunk *chunk
	at    int
}

func (p blockRef) bytes() []byte { return p.chunk.region.Bytes()[p.at:] }

// block verifies the block at pos and returns its location, its entries and the position of the previous block.
func (l *timerLog) block(pos, second int64) (p blockRef, entries entryList, prev int64, err error) {
	p.chunk = l.find(pos)
	if p.chunk == nil {
		return p, entryList{}, 0, fmt.Errorf("%w: no file has position %d", ErrDamaged, pos)
	}
	p.at = int(pos - p.chunk.base)
	to := min(l.end-pos, maxBlock, l.chunkSize-int64(p.at))
	if entries, prev, err = readBlock(p.bytes()[:to], second); err != nil {
		return p, entryList{}, 0, fmt.Errorf("%s at %d: %w", l.path(p.chunk), p.at, err)
	}
	if prev >= pos {
		return p, entryList{}, 0, fmt.Errorf("%w: block at %d links forward to %d", ErrDamaged, pos, prev)
	}
	return p, entries, prev, nil
}

// markUnsynced selects everything written so far for the next sync.
func (l *timerLog) markUnsynced() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.chunks {
		from, to := max(l.marked-c.base, 0), min(l.end-c.base, l.chunkSize)
		if from < to {
			l.unsynced = append(l.unsynced, span{c, int(from), int(to)})
			l.newNames = l.newNames || from == 0
		}
	}
	l.marked = l.end
}

func (l *timerLog) sync() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.unsynced) > 0 {
		s := l.unsynced[0]
		if err := s.chunk.region.Sync(s.from, s.to); err != nil {
			return fmt.Errorf("timer: sync %s: %w", l.path(s.chunk), err)
		}
		l.unsynced = l.unsynced[1:]
	}
	if l.newNames {
		if err := l.fs.SyncDir(l.dir); err != nil {
			return fmt.Errorf("timer: %w", err)
		}
		l.newNames = false
	}
	return nil
}

// drop marks the full chunks that are not needed as obsolete. They are deleted once a state without them is saved.
func (l *timerLog) drop(needed func(c *chunk) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.chunks = slices.DeleteFunc(l.chunks, func(c *chunk) bool {
		if needed(c) || l.end < c.base+l.chunkSize {
			return false
		}
		l.dropped = append(l.dropped, c)
		return true
	})
}

// saved returns the dropped chunks that the durable state does not reference. The caller must remove them.
func (l *timerLog) saved(named []int64) (obsolete []*chunk) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dropped = slices.DeleteFunc(l.dropped, func(c *chunk) bool {
		if _, is := slices.BinarySearch(named, c.base); is || c.readers > 0 {
			return false
		}
		l.unsynced = slices.DeleteFunc(l.unsynced, func(s span) bool { return s.chunk == c })
		obsolete = append(obsolete, c)
		return true
	})
	return obsolete
}

// remove deletes obsolete chunks. It needs no lock, because their names are never reused.
func (l *timerLog) remove(obsolete []*chunk) (err error) {
	for _, c := range obsolete {
		err = errors.Join(err, c.region.Close(), l.fs.Remove(l.path(c)))
	}
	return err
}

func (l *timerLog) close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var errs []error
	for _, c := range append(l.chunks, l.dropped...) {
		errs = append(errs, c.region.Close())
	}
	l.chunks = nil
	l.dropped = nil
	l.unsynced = nil
	return errors.Join(errs...)
}
