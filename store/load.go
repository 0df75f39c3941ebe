package store

import (
	"container/list"
	"math/bits"
	"sync"

	"github.com/wheelmq/wheelmq/store/region"
)

const (
	// maxGap is the distance up to which one read covers two records. A disk of 125 MB/s and 3,000 reads a second
	// needs as long for 40 KiB as for another read.
	maxGap = 32 << 10
	// maxReads bounds the reads that one Load starts at a time.
	maxReads = 32
	// maxTurnWaitMs is how long a load waits for its turn; see awaitFetched.
	maxTurnWaitMs = 100
	// defaultColdBytes is the default of Options.ColdBytes.
	defaultColdBytes = 64 << 20
)

// extent is a byte range of a file.
type extent struct {
	file     *file
	from, to int64
}

// Load reads the records of the leading units into memory and waits for them. It returns the number of these units,
// which is at least one. It stops when its reads cover limit bytes. The units must be in the order of the log.
func (s *Store) Load(units []Unit, limit int64) (n int) { return s.LoadShared(units, limit, 1) }

// LoadShared is Load for one of several queues whose readers are at the same place in the log. The gaps hold the
// records of the other queues, so each queue makes a wider gap worth reading.
func (s *Store) LoadShared(units []Unit, limit int64, queues int) (n int) {
	s.dueReads.Yield()
	extents, n := s.extentsOf(units, limit, func(_ extent, gap int64) bool { return gap <= int64(queues)*maxGap })
	var missing []extent
	for _, one := range extents {
		// Another queue's load has often read all but the last chunks.
		for from := one.from; from < one.to; {
			piece := extent{one.file, from, min(from-from%chunkSize+chunkSize, one.to)}
			if s.readAhead(piece) {
				missing = append(missing, piece)
			}
			from = piece.to
		}
	}
	for _, one := range missing {
		s.awaitFetched(one)
	}
	s.trimLoaded()
	return n
}

// awaitFetched waits for an extent that the disk is reading already. Loads take turns at this, because a goroutine in
// a system call keeps its processor for up to 20 ms, and several would leave none to the event loops.
// The wait for a turn is bounded, so that a read that hangs does not stop the other loads.
func (s *Store) awaitFetched(one extent) {
	turn := make(chan struct{})
	defer close(turn)
	if previous := s.lastTurn.Swap(&turn); previous != nil {
		limit := s.opts.WireClock.NewTimer()
		limit.Arm(s.opts.WireClock.NowMillis() + maxTurnWaitMs)
		select {
		case <-*previous:
		case <-limit.C():
		}
		limit.Disarm()
	}
	one.file.await(one.from, one.to)
}

// extentsOf merges the records of the first n units into reads. bridges decides whether a read continues across a gap.
func (s *Store) extentsOf(units []Unit, limit int64, bridges func(read extent, gap int64) bool) (extents []extent, n int) {
	for covered := int64(0); n < len(units) && (n == 0 || covered < limit); n++ {
		u := units[n]
		next, ok := s.extentOf(u)
		if !ok {
			continue
		}
		if i := len(extents) - 1; i >= 0 && extents[i].precedes(next) && bridges(extents[i], next.from-extents[i].to) {
			covered += next.to - extents[i].to
			extents[i].to = next.to
			continue
		}
		if len(extents) == maxReads {
			break
		}
		covered += max(int64(u.Size), pageSize)
		extents = append(extents, next)
	}
	return extents, n
}

// extentOf returns where a unit's record is, in the log or carried.
func (s *Store) extentOf(u Unit) (extent, bool) {
	f := s.commitLog.file(u.CommitLogOffset)
	if f == nil {
		return s.carriedExtent(u.CommitLogOffset)
	}
	return extent{f, u.CommitLogOffset - f.start, u.CommitLogOffset - f.start + int64(u.Size)}, s.mayHold(u)
}

func (s extent) precedes(next extent) bool { return s.file == next.file && next.from >= s.to }

// LoadRecord is Load for the record at a log offset, whose size is not known.
func (s *Store) LoadRecord(offset int64) {
	s.Load([]Unit{{CommitLogOffset: offset, Size: minRecordSize}}, 0)
	var err error // the read that follows reports a truncated file
	defer CatchFault(&err)
	s.Load([]Unit{{CommitLogOffset: offset, Size: s.sizeAt(offset)}}, 0)
}

// Fetch starts reading the log range [from, to) into the page cache, for a reader that needs it later. It ignores
// missing parts.
func (s *Store) Fetch(from, to int64) {
	s.eachExtent(from, to, func(one extent) {
		s.loaded.keep(one)
		one.file.fetch(one.from, one.to)
	})
}

// ReadAhead is Fetch for a reader that needs the range at once and only once. Its memory is freed like that of Load.
func (s *Store) ReadAhead(from, to int64) {
	s.eachExtent(from, to, func(one extent) { s.readAhead(one) })
	s.trimLoaded()
}

func (s *Store) eachExtent(from, to int64, visit func(extent)) {
	for to = min(to, s.readable()); from < to; {
		f := s.commitLog.file(from)
		if f == nil {
			return
		}
		end := min(to, f.start+f.size)
		visit(extent{f, from - f.start, end - f.start})
		from = end
	}
}

// readAhead starts reading an extent unless it is in memory, and reports whether it did.
func (s *Store) readAhead(one extent) (missing bool) {
	if s.cache.clock == nil || one.file.hold() != nil {
		return false
	}
	defer one.file.drop()
	missing = !one.file.resident(one.from, one.to)
	s.loaded.use(one, missing)
	if missing {
		one.file.fetch(one.from, one.to)
	}
	return missing
}

// trimLoaded frees what was loaded longest ago, so that old log does not push the recent one out of memory.
func (s *Store) trimLoaded() {
	for _, c := range s.loaded.takeExcess(s.opts.ColdBytes) {
		if c.file.start+c.start >= s.LogEnd()-s.opts.ColdBytes {
			continue // every group reads the end of the log after a reboot
		}
		c.file.withCache(c.evict)
		s.cache.forget(c.file, c.start)
	}
}

// Loaded describes what was read from the disk for readers of old log.
type Loaded struct {
	Total int64 // bytes since Open
	Held  int64 // bytes that are not freed yet
	Limit int64 // of Held
	End   int64 // the highest log offset that was read
}

// Loaded returns the present figures.
func (s *Store) Loaded() Loaded {
	s.loaded.mu.Lock()
	defer s.loaded.mu.Unlock()
	figures := s.loaded.figures
	figures.Limit = s.opts.ColdBytes
	return figures
}

// loadedChunks lists the pages that came from the disk, in the order of their last use.
type loadedChunks struct {
	mu      sync.Mutex // guards all below
	order   list.List  // of *loadedChunk
	chunks  map[chunkKey]*list.Element
	figures Loaded
}

type loadedChunk struct {
	chunkKey
	pages uint64 // one bit for each
}

func (c *loadedChunk) size() int64 { return int64(bits.OnesCount64(c.pages)) * pageSize }

// evict frees the pages with one call, and with them those in between.
func (c *loadedChunk) evict(cache region.Cache) {
	first, end := bits.TrailingZeros64(c.pages), bits.Len64(c.pages)
	cache.Evict(int(c.start)+first*pageSize, int(c.start)+end*pageSize)
}

// use notes that a reader needs an extent, and whether it has to be read.
func (l *loadedChunks) use(one extent, missing bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for start := one.from - one.from%chunkSize; start < one.to; start += chunkSize {
		key := chunkKey{one.file, start}
		if missing {
			l.add(key, max(one.from-start, 0)/pageSize, (min(one.to-start, chunkSize)-1)/pageSize)
		}
		if e := l.chunks[key]; e != nil {
			l.order.MoveToBack(e)
		}
	}
	if missing {
		l.figures.End = max(l.figures.End, one.file.start+one.to)
	}
}

// add lists the pages from first to last of a chunk. Caller holds mu.
func (l *loadedChunks) add(key chunkKey, first, last int64) {
	if l.chunks == nil {
		l.chunks = make(map[chunkKey]*list.Element)
	}
	if l.chunks[key] == nil {
		l.chunks[key] = l.order.PushBack(&loadedChunk{chunkKey: key})
	}
	c := l.chunks[key].Value.(*loadedChunk)
	before := c.size()
	c.pages |= ^uint64(0) >> (63 - (last - first)) << first
	l.figures.Held += c.size() - before
	l.figures.Total += c.size() - before
}

// keep leaves it to the system when the chunks of an extent are freed.
func (l *loadedChunks) keep(one extent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for start := one.from - one.from%chunkSize; start < one.to; start += chunkSize {
		if e := l.chunks[chunkKey{one.file, start}]; e != nil {
			l.remove(e)
		}
	}
}

// takeExcess removes and returns the chunks that were used longest ago, until the rest is within a limit.
func (l *loadedChunks) takeExcess(limit int64) (excess []*loadedChunk) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.figures.Held > limit {
		excess = append(excess, l.remove(l.order.Front()))
	}
	return excess
}

// remove requires mu.
func (l *loadedChunks) remove(e *list.Element) *loadedChunk {
	c := l.order.Remove(e).(*loadedChunk)
	delete(l.chunks, c.chunkKey)
	l.figures.Held -= c.size()
	return c
}
