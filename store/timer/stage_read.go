package timer

import (
	"iter"
	"sort"

	"github.com/wheelmq/wheelmq/store/region"
)

// A StageReader finds the staged copies of one second. It is not safe for concurrent use.
type StageReader struct {
	stage        *Stage
	second       int64
	messageClock bool
	runs         map[*stagedRun]bool // kept from deletion
	cursors      map[stagePart]*stageCursor
}

// stagePart is the part of a run from one mark to the next.
type stagePart struct {
	run  *stagedRun
	mark int
}

// Reader is ReaderOn for the wall clock.
func (s *Stage) Reader(second int64) *StageReader { return s.ReaderOn(second, false) }

// ReaderOn returns a StageReader for a second of the message clock, or else of the wall clock. It also sees the runs that are
// added later. It must be closed.
func (s *Stage) ReaderOn(second int64, messageClock bool) *StageReader {
	return &StageReader{stage: s, second: second, messageClock: messageClock}
}

// End returns the log offset from which no record is staged.
func (s *Stage) End() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.runs) == 0 {
		return 0
	}
	return s.runs[len(s.runs)-1].to
}

// Find sets the Record of each item that has an intact copy, and returns when these are in memory. They are valid until Release.
// The files are read sequentially if all calls list the cancels by log offset, and then the messages by due time and log offset.
func (r *StageReader) Find(items []Item) {
	// All runs get their first request before any is awaited, so that the disk can serve them in parallel.
	runs := make([]*stagedRun, len(items))
	for i := range items {
		runs[i] = r.hold(&items[i].Entry)
		for range r.cursorsFor(runs[i], &items[i].Entry) {
		}
	}
	for i, run := range runs {
		item := &items[i]
		for c := range r.cursorsFor(run, &item.Entry) {
			key := run.keyOf(&item.Entry, r.second)
			key.slot = run.secondOf(r.second, r.messageClock)
			item.Record = c.find(key, item.Size)
			if item.Record != nil {
				break
			}
		}
	}
}

// cursorsFor yields the cursors for the parts of a run that may hold an entry. Only a message of an unknown topic has several.
func (r *StageReader) cursorsFor(run *stagedRun, e *Entry) iter.Seq[*stageCursor] {
	return func(yield func(*stageCursor) bool) {
		if run == nil {
			return
		}
		second := run.secondOf(r.second, r.messageClock)
		first, end := run.firstMark(second), run.firstMark(second+1)
		for i := first; i < end && e.Flags == 0; i++ {
			if topic := run.marks[i].topic; topic != 0 && (e.Topic == topic || e.Topic == 0) {
				if !yield(r.cursorAt(run, i)) || e.Topic != 0 {
					return
				}
			}
		}
		if first == end || run.marks[first].topic != 0 {
			first-- // the records outside of sections share the mark of an earlier second
		}
		if first >= 0 && run.marks[first].topic == 0 && (run.marks[first].second == second || run.markPos(first+1)-run.markPos(first) <= minRead) {
			yield(r.cursorAt(run, first))
		}
	}
}

func (r *StageReader) cursorAt(run *stagedRun, mark int) *stageCursor {
	c := r.cursors[stagePart{run, mark}]
	if c == nil {
		c = newStageCursor(run, mark)
		r.cursors[stagePart{run, mark}] = c
	}
	return c
}

// hold returns the run that may hold an entry, or nil. It keeps the run from deletion.
func (r *StageReader) hold(e *Entry) *stagedRun {
	s := r.stage
	s.mu.Lock()
	defer s.mu.Unlock()
	i := sort.Search(len(s.runs), func(i int) bool { return s.runs[i].to > e.LogOffset })
	if i == len(s.runs) || e.LogOffset < s.runs[i].from || e.Size > MaxStaged {
		return nil
	}
	run := s.runs[i]
	if r.runs[run] {
		return run
	}
	second := run.secondOf(r.second, r.messageClock)
	if run.length == 0 || second < run.done || second > run.last {
		return nil
	}
	if r.runs == nil {
		r.runs, r.cursors = make(map[*stagedRun]bool), make(map[stagePart]*stageCursor)
	}
	if run.readers == nil {
		run.readers = make(map[int64]int)
	}
	r.runs[run] = true
	run.readers[second]++
	return run
}

// Close is Release for a reader that is not used again. It accepts a nil StageReader.
func (r *StageReader) Close() {
	if r != nil {
		r.Release()
		r.runs, r.cursors = nil, nil
	}
}

// Release invalidates the records that were found, and lets their runs be deleted. The next Find continues where the last has ended.
func (r *StageReader) Release() {
	r.stage.mu.Lock()
	defer r.stage.mu.Unlock()
	for run := range r.runs {
		second := run.secondOf(r.second, r.messageClock)
		run.readers[second]--
		if run.readers[second] == 0 {
			delete(run.readers, second)
		}
	}
	clear(r.runs)
}

// stageCursor walks through the records between two marks.
type stageCursor struct {
	cursor
	run             *stagedRun
	from            int64
	fetched, loaded int64     // the file is requested, and in memory, up to these positions
	current         farRecord // the first record that is not before asked; its b is nil if it must be read
	asked           stageKey
}

func newStageCursor(run *stagedRun, mark int) *stageCursor {
	c := &stageCursor{run: run, from: run.markPos(mark)}
	c.cursor = cursor{x: &extent{chunk: run.length, b: run.region.Bytes()}, id: uint64(run.from), end: run.markPos(mark + 1), below: run.to}
	c.rewind()
	return c
}

func (c *stageCursor) rewind() {
	c.pos = c.from
	c.fetched, c.loaded = c.from, c.from
	c.current.b = nil
	c.fetch()
}

// fetch requests the two steps that follow the loaded part.
func (c *stageCursor) fetch() {
	if to := min(c.end, c.loaded+2*readStep); to > c.fetched {
		c.run.region.Fetch(int(c.fetched), int(to))
		c.fetched = to
	}
}

// load waits until the next record is in memory.
func (c *stageCursor) load() {
	for c.loaded < min(c.end, c.pos+farSize(MaxStaged)) {
		to := min(c.end, c.loaded+readStep)
		if cache := region.CacheOf(c.run.region); cache != nil {
			cache.Await(int(c.loaded), int(to))
		}
		c.loaded = to
		c.fetch()
	}
}

// find returns the record with a key and a size, or nil.
func (c *stageCursor) find(key stageKey, size int32) []byte {
	if key.compare(c.asked) < 0 {
		c.rewind()
	}
	c.asked = key
	for ; ; c.current.b = nil {
		if c.current.b == nil {
			c.load()
			if !c.next(&c.current) {
				c.current.b = nil
				return nil
			}
		}
		switch order := c.run.keyOf(&c.current.Entry, c.current.slot).compare(key); {
		case order == 0 && c.current.Size == size:
			return c.current.record()
		case order >= 0:
			return nil
		}
	}
}
