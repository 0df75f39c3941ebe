package timer

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
	"github.com/wheelmq/wheelmq/store"
	wheel "github.com/wheelmq/wheelmq/store/timer"
)

const (
	// collectStep is the number of entries that the prefetcher examines each time it takes the lock.
	collectStep = 4096
	// One read ends at this many records or bytes, so that the first of them can be delivered while the rest is read.
	readRecords = 256
	readBytes   = 2 << 20
	// aheadPollMs is how often the prefetcher checks whether deliveries have made room for more records.
	aheadPollMs = 10
	// collectRound is the number of entries after which a round begins to examine no further bucket.
	collectRound = 1 << 16
	// A topic with 1/maxStreams of a bucket's cold bytes gets a stream of its own.
	maxStreams = 16
	// The topics below smallestClass bytes are one size class.
	smallestClass = 128 << 10
)

// prefetcher reads the cold records of the loaded buckets before they are due. It takes them from the stage if they are there,
// and otherwise from the commit log. Its goroutines do not hold the lock while they read.
//
// It works in rounds. Each gives one read to every topic (see streamKeyOf), for its earliest records, so topics share the disk equally whatever
// their backlogs are.
//
// It copies the records to the heap. When memory is short, Linux evicts pages that were read seconds ago before older pages of
// the commit log, so the page cache would not keep them until they are due.
type prefetcher struct {
	*env
	names      *names
	stager     *stager
	wake       tasks.Signal
	seconds    chan ID // whose named timers are looked up
	aheadLimit int64   // bytes

	// Only run uses these buffers.
	turns  []turn
	turnOf map[streamKey]int // indexes in turns
	found  []coldEntry
	items  []wheel.Item
}

// prefetch is the prefetcher's progress in a bucket. Only its goroutine changes the fields.
type prefetch struct {
	collected int  // the entries before this index have been examined
	complete  bool // all have, and cold is divided into streams
	tight     bool // a record is cold, so reading it may evict the others
	cold      []coldEntry
	streams   []*stream // those with unread records
}

// coldEntry is a message whose record may have to be read.
type coldEntry struct {
	logOffset    int64
	size, index  int32
	topic        topicHash
	ms           int16
	held, cached bool
}

// streamKey is the topicHash of a topic that has a stream of its own, and negative for a size class of the others.
type streamKey int32

// streamKeyOf returns the stream of a topic with so many of a bucket's cold bytes. A stream for each of hundreds of topics would scan
// the parts of the stage that they share hundreds of times. So the smaller topics are read together with those of about their
// size, and none waits for a much larger one.
func streamKeyOf(topic topicHash, bytes, total int64) streamKey {
	if bytes*maxStreams >= total {
		return streamKey(topic)
	}
	return -streamKey(bits.Len64(uint64(max(bytes, smallestClass-1))) / 2)
}

// A stream has the records of one topic or size class in a bucket, in the order in which they are read.
type stream struct {
	key    streamKey
	cold   []coldEntry        // not read yet
	bytes  int64              // of all that were listed in cold
	staged *wheel.StageReader // nil before the first read
}

// A turn is one read of a round.
type turn struct {
	bucket *bucket
	stream *stream
	at     int64 // when its first record is due, on the message clock
}

// request has the records of a bucket read. It needs the lock.
func (p *prefetcher) request(b *bucket) {
	if b.prefetch == nil && b.left > 0 && !p.opts.InOrder {
		b.prefetch = new(prefetch)
		p.wake.Wake()
	}
}

// await is request for a bucket that cannot proceed without the disk. The prefetcher wakes the loop after its next read.
func (p *prefetcher) await(b *bucket) {
	p.request(b)
	b.awaitsDisk = true
	p.wake.Wake()
}

// probe returns the Probe for entry.inMemory. A virtual clock stands still during a read, so there the loop reads for itself.
func (e *env) probe() store.Probe {
	if e.opts.InOrder {
		return store.Probe{}
	}
	return e.store.Probe()
}

func (p *prefetcher) run() {
	for !p.stopped() {
		if p.readAll() {
			p.sleep(aheadPollMs, p.wake)
		} else {
			p.wake.Await(p.loop.Context().Done())
		}
	}
}

// readAll returns when no bucket needs reading, or with true when too many records are waiting in memory.
func (p *prefetcher) readAll() (paused bool) {
	p.store.DueReads().Enter()
	defer p.store.DueReads().Leave()
	p.state.mu.Lock()
	defer p.state.mu.Unlock()
	for !p.stopped() {
		collected := p.collectAll()
		turns, paused := p.plan()
		if len(turns) == 0 && !collected {
			return paused
		}
		for _, t := range turns {
			if !t.bucket.closed && !p.stopped() {
				p.step(t.bucket, func() { p.readNext(t.bucket, t.stream) })
			}
		}
		clear(turns)
	}
	return false
}

// step runs a part of the work for a bucket, which may release the lock.
func (p *prefetcher) step(b *bucket, work func()) {
	work()
	if b.prefetch.complete && len(b.prefetch.streams) == 0 {
		b.prefetch = nil
	}
	if b.awaitsDisk {
		b.awaitsDisk = false
		p.loop.Wake()
	}
}

// collectAll examines the new buckets, which needs no disk. It reports whether there was one.
func (p *prefetcher) collectAll() (found bool) {
	for _, tl := range p.state.timelines {
		var buckets []*bucket
		entries := 0
		for _, b := range tl.loaded {
			if b.prefetch != nil && !b.prefetch.complete && entries < collectRound {
				buckets = append(buckets, b)
				entries += len(b.entries)
				found = true
			}
		}
		for _, b := range buckets {
			for !b.closed && !p.stopped() && b.prefetch != nil && !b.prefetch.complete {
				p.step(b, func() { p.collect(b) })
			}
		}
	}
	return found
}

// plan returns the reads of the next round, the most urgent first. paused means that a stream must wait for memory.
func (p *prefetcher) plan() (turns []turn, paused bool) {
	ahead, now := int64(0), p.clock.NowMillis()
	for _, tl := range p.state.timelines {
		for _, b := range tl.loaded {
			ahead += b.fetchedBytes
		}
	}
	p.turns = p.turns[:0]
	clear(p.turnOf)
	for _, tl := range p.state.timelines {
		tlNow := tl.now(now)
		for _, b := range tl.loaded {
			if b.prefetch == nil {
				continue
			}
			for _, s := range b.prefetch.streams {
				// What the loop waits for leaves the memory at once. A standby waits by its master's clock.
				awaited := b.awaitsDisk && (s.nextDue(b) <= tlNow || p.following.Load())
				if !awaited && !p.hasRoom(s, ahead) {
					paused = true
				} else if p.offer(turn{b, s, toMessageTime(s.nextDue(b), tlNow, now)}) {
					ahead += min(s.bytes, readBytes)
				}
			}
		}
	}
	slices.SortFunc(p.turns, func(a, b turn) int { return cmp.Compare(a.at, b.at) })
	return p.turns, paused
}

// hasRoom reports whether a stream may be read ahead while the copies take so many bytes. Small streams have a reserve, because
// a peak fills the limit seconds before it is due.
func (p *prefetcher) hasRoom(s *stream, ahead int64) bool {
	reserve := max(p.aheadLimit/8, 4*readBytes)
	return ahead < p.aheadLimit || (s.bytes <= reserve/4 && ahead < p.aheadLimit+reserve)
}

// offer adds a turn to the round, unless its topic has an earlier one. It reports whether the round has become longer.
func (p *prefetcher) offer(t turn) (added bool) {
	i, known := p.turnOf[t.stream.key]
	if !known {
		p.turnOf[t.stream.key], p.turns = len(p.turns), append(p.turns, t)
	} else if t.at < p.turns[i].at {
		p.turns[i] = t
	}
	return !known
}

func (s *stream) nextDue(b *bucket) int64 {
	if s.cold[0].cached {
		return b.beginMs()
	}
	return b.beginMs() + int64(s.cold[0].ms)
}

// collect examines the next entries of a bucket. It releases the lock while it asks the system about their pages.
func (p *prefetcher) collect(b *bucket) {
	f := b.prefetch
	p.found = p.found[:0]
	for end := min(f.collected+collectStep, len(b.entries)); f.collected < end; f.collected++ {
		if e := &b.entries[f.collected]; e.record == nil && e.state&(linked|fetched) == linked {
			p.found = append(p.found, coldEntry{
				logOffset: e.logOffset, size: e.size, index: int32(f.collected), topic: e.topic, ms: e.ms, held: e.state&held != 0,
			})
		}
	}
	f.complete = f.collected >= len(b.entries)
	p.state.unlocked(func() { f.add(p.found, p.coldTest(), p.aheadLimit) })
}

// add lists the entries that must be read. After the first cold one it starts over, to list the cached ones too.
func (f *prefetch) add(found []coldEntry, mayBeCold func(logOffset int64, size int32) bool, aheadLimit int64) {
	for _, e := range found {
		e.cached = !e.held && !mayBeCold(e.logOffset, e.size)
		if f.tight {
			f.cold = append(f.cold, e)
		} else if !e.cached {
			*f = prefetch{tight: true}
			return
		}
	}
	if f.complete {
		f.divide(aheadLimit)
	}
}

// divide moves the cold entries to streams.
func (f *prefetch) divide(aheadLimit int64) {
	total, bytes := int64(0), make(map[topicHash]int64)
	for _, e := range f.cold {
		total += int64(e.size)
		bytes[e.topic] += int64(e.size)
	}
	streams := make(map[streamKey]*stream)
	for _, e := range f.cold {
		key := streamKeyOf(e.topic, bytes[e.topic], total)
		s := streams[key]
		if s == nil {
			s = &stream{key: key}
			streams[key], f.streams = s, append(f.streams, s)
		}
		// Cached records are copied first, while they still are cached, unless that leaves no room for those that are due earlier.
		e.cached = e.cached && total <= aheadLimit
		s.cold, s.bytes = append(s.cold, e), s.bytes+int64(e.size)
	}
	f.cold = nil
	for _, s := range f.streams {
		slices.SortFunc(s.cold, func(a, b coldEntry) int {
			if a.cached != b.cached {
				if a.cached {
					return -1
				}
				return 1
			}
			return cmp.Or(cmp.Compare(a.ms, b.ms), cmp.Compare(a.logOffset, b.logOffset))
		})
	}
}

// coldTest returns a test for the records that should be read. One that is old enough to be staged counts even if it is cached,
// because it is among the next to be evicted.
func (p *prefetcher) coldTest() func(logOffset int64, size int32) bool {
	probe, staged := p.store.Probe(), p.stager.stage.End()
	return func(logOffset int64, size int32) bool { return logOffset < staged || !probe.Holds(logOffset, size) }
}

// readNext reads the next records of a stream, without the lock, and makes them available to the loop.
func (p *prefetcher) readNext(b *bucket, s *stream) {
	p.items = p.items[:0]
	for size := 0; len(p.items) < min(readRecords, len(s.cold)) && size < readBytes; {
		e := &s.cold[len(p.items)]
		p.items = append(p.items, wheel.Item{
			Entry: wheel.Entry{Due: b.beginMs() + int64(e.ms), LogOffset: e.logOffset, Size: e.size, Topic: uint16(e.topic)},
		})
		size += int(e.size)
	}
	if s.staged == nil {
		s.staged = p.stager.stage.ReaderOn(b.second, !b.wall)
	}
	p.state.unlocked(func() {
		p.read(s.staged, p.items)
		p.records.copyToHeap(p.items)
		s.staged.Release() // the stream may pause for long, and the stage must be able to yield its space
	})
	for n := range p.items {
		// A finished bucket frees its entries, and late arrivals then reuse their indexes.
		if i := s.cold[n].index; int(i) < len(b.entries) && b.entries[i].logOffset == s.cold[n].logOffset {
			b.setFetched(&b.entries[i], p.items[n].Record)
		}
	}
	clear(p.items)
	s.cold = s.cold[len(p.items):]
	if len(s.cold) == 0 {
		b.prefetch.streams = slices.DeleteFunc(b.prefetch.streams, func(other *stream) bool { return other == s })
	}
}

// read brings records into the page cache, and sets Record for those that are staged. It is called without the lock.
func (p *prefetcher) read(staged *wheel.StageReader, items []wheel.Item) {
	select {
	case <-p.stager.loaded:
	case <-p.loop.Context().Done():
		return
	}
	staged.Find(items)
	var units []store.Unit
	probe := p.store.Probe()
	for i := range items {
		if item := &items[i]; item.Record == nil && !probe.Holds(item.LogOffset, item.Size) {
			units = append(units, store.Unit{CommitLogOffset: item.LogOffset, Size: item.Size})
		}
	}
	slices.SortFunc(units, func(a, b store.Unit) int { return cmp.Compare(a.CommitLogOffset, b.CommitLogOffset) })
	p.store.LoadDue(units)
}

// copyToHeap replaces each Record with a copy, all in one allocation. Record is nil if it is unreadable; whoever needs it then
// reads the commit log and reports the failure.
func (r *records) copyToHeap(items []wheel.Item) {
	size := 0
	for i := range items {
		size += int(items[i].Size)
	}
	free := make([]byte, size)
	for i := range items {
		item := &items[i]
		copied := free[:item.Size:item.Size]
		free = free[item.Size:]
		if item.Record == nil || pagefault.Try(func() error { copy(copied, item.Record); return nil }) != nil {
			if r.original(item.LogOffset, item.Size, func(record []byte) { copy(copied, record) }) != nil {
				copied = nil
			}
		}
		item.Record = copied
	}
}
