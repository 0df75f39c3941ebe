package timer

import (
	"errors"
	"fmt"
)

// Reader reads the entries of one second, far ones first because they arrived first. Entries with equal due times are
// in arrival order; the caller sorts by due time.
type Reader struct {
	far     *runReader // nil without far entries
	farRead bool       // far is exhausted
	near    *nearReader
}

// Read returns a snapshot of a second before NearEnd. The Reader stays valid until the Timeline is closed, even after
// Done. The error wraps ErrNotReady while the second's hour is unsorted.
func (t *Timeline) Read(second int64) (*Reader, error) {
	if second >= t.nearEnd {
		return nil, fmt.Errorf("%w: second %d is far", ErrNotReady, second)
	}
	far, err := t.far.read(second)
	if err != nil {
		return nil, err
	}
	return &Reader{far: far, near: t.near.read(second)}, nil
}

// Next returns the next valid entry. After false, check Err.
func (r *Reader) Next() (Item, bool) {
	if r.far != nil && !r.farRead {
		if item, ok := r.far.next(); ok {
			return item, true
		}
		r.farRead = true
	}
	return r.near.next()
}

// Err reports missing entries once Next has returned false. It wraps ErrDamaged for corrupt files.
func (r *Reader) Err() error {
	if r.far == nil {
		return r.near.err
	}
	return errors.Join(r.far.err, r.near.err)
}

// Missing returns the commit log range that holds the records of the damaged near entries, if there are any.
func (r *Reader) Missing() (from, to int64, ok bool) {
	m := r.near.missing
	return m.from, m.to, m.from < m.to
}

// Hole returns the damaged far entries once Next has returned false.
func (r *Reader) Hole() Hole {
	if r.far == nil {
		return Hole{}
	}
	return r.far.hole
}

// Close releases the files and invalidates the returned records.
func (r *Reader) Close() {
	if r.far != nil {
		r.far.close()
	}
	r.near.close()
}

// nearReader reads a snapshot of a second's near entries.
type nearReader struct {
	near    *near
	second  int64
	blocks  []blockRef // newest first
	held    []*chunk
	entries entryList // rest of the current block
	open    entryList // copy of the open block, returned last
	err     error
	missing logRange // holds the records of missing entries
}

// logRange is the commit log range [from, to).
type logRange struct{ from, to int64 }

func (n *near) read(second int64) *nearReader {
	r := &nearReader{near: n, second: second}
	s := n.wheel.slot(second)
	if s == nil {
		return r
	}
	valid := int64(0)
	if s.open != noBlock {
		r.open = n.open.entries(s.open).clone()
		valid = int64(r.open.len())
	}
	for pos := s.base; pos != none && r.err == nil; {
		p, entries, prev, err := n.timerLog.block(pos, second)
		if err != nil {
			r.err = err
			break
		}
		r.hold(p.chunk)
		r.blocks = append(r.blocks, p)
		valid += int64(entries.len())
		pos = prev
	}
	if valid != int64(s.count) || r.err != nil {
		r.damaged(s, valid)
	}
	return r
}

// hold keeps a file from being unmapped.
func (r *nearReader) hold(c *chunk) {
	if len(r.held) == 0 || r.held[len(r.held)-1] != c {
		c.readers++
		r.held = append(r.held, c)
	}
}

// damaged records a broken chain: the entries older than the oldest valid one are missing.
func (r *nearReader) damaged(s *slot, valid int64) {
	if r.err == nil {
		r.err = fmt.Errorf("%w: the chain of blocks is broken", ErrDamaged)
	}
	r.err = fmt.Errorf("timer: second %d has %d of its %d near entries: %w", r.second, valid, s.count, r.err)
	r.missing = logRange{s.oldest, r.near.logMax}
	if n := len(r.blocks); n > 0 {
		// read has just verified this block.
		if entries, _, err := readBlock(r.blocks[n-1].bytes(), r.second); err == nil {
			r.missing.to = entries.pop(r.second).LogOffset
		}
	} else if open := r.open; open.len() > 0 {
		r.missing.to = open.pop(r.second).LogOffset
	}
	r.near.lost(r.second, int64(s.count)-valid)
}

// lost counts the missing entries of a second, once however often it is read.
func (n *near) lost(second, entries int64) {
	if n.damaged == nil {
		n.damaged = make(map[int64]int64)
	}
	n.damaged[second] = max(n.damaged[second], entries, 1)
}

// next returns the next entry in arrival order.
func (r *nearReader) next() (Item, bool) {
	for r.entries.len() == 0 {
		if !r.nextBlock() {
			r.close()
			return Item{}, false
		}
	}
	return Item{Entry: r.entries.pop(r.second)}, true
}

func (r *nearReader) nextBlock() bool {
	if n := len(r.blocks); n > 0 {
		p := r.blocks[n-1]
		r.blocks = r.blocks[:n-1]
		entries, _, err := readBlock(p.bytes(), r.second)
		if err != nil {
			// The block was damaged after read verified it.
			r.blocks = nil
			r.open = entryList{}
			r.err = fmt.Errorf("timer: second %d: %w", r.second, err)
			return false
		}
		r.entries = entries
		return true
	}
	r.entries, r.open = r.open, entryList{}
	return r.entries.len() > 0
}

// close releases the files. It may be called twice.
func (r *nearReader) close() {
	for _, c := range r.held {
		c.readers--
	}
	r.held = nil
	r.blocks = nil
	r.entries, r.open = entryList{}, entryList{}
}

// runReader reads one part of a run. The records stay mapped until close.
type runReader struct {
	far     *far
	part    runPart
	source  source
	cursor  *cursor
	places  []damage
	ended   bool
	err     error
	covered coverage // log offsets read so far
	hole    Hole
}

// read returns a reader for the far entries of a second, or nil if there are none.
func (f *far) read(second int64) (*runReader, error) {
	hour := hourPeriod(second)
	if hour.n != f.readHour {
		f.readHour, f.mayNeedSort = hour.n, true
	}
	if _, _, ok := f.ofDay(hour); ok || len(f.segments[hour])+len(f.segments[dayPeriod(second)]) > 0 {
		return nil, fmt.Errorf("%w: %s", ErrNotReady, hour)
	}
	r := f.hours[hour.n]
	if r == nil {
		return nil, nil
	}
	s, ok := r.part(hour.part(second))
	if !ok {
		return nil, nil
	}
	reader := &runReader{far: f, part: s, source: r.source(s), covered: coverage{maxLog: -1}}
	reader.cursor = reader.source.cursor()
	reader.cursor.unmapBehind = false
	reader.cursor.onDamage = func(pos, n int64) {
		x := &reader.source.extent
		reader.places = append(reader.places, damage{x.file(pos), pos % x.chunk, n})
		reader.covered.addDamage()
	}
	return reader, nil
}

func (r *runReader) next() (Item, bool) {
	var s farRecord
	if r.ended {
		return Item{}, false
	}
	if r.cursor.next(&s) {
		r.covered.addRecord(s.LogOffset)
		return Item{Entry: s.Entry, Record: s.record()}, true
	}
	r.end()
	return Item{}, false
}

// end records the entries that were not found.
func (r *runReader) end() {
	r.ended = true
	c := r.cursor
	if c.failed != nil {
		r.err, r.hole.ReadErr = c.failed, c.failed
		return
	}
	lost := r.part.count - c.found - c.cut
	if lost <= 0 {
		return
	}
	r.err = fmt.Errorf("%w: %d of %d records of %s are missing", ErrDamaged, lost, r.part.count, r.source.extent.name)
	r.far.report(r.places, lost, damage{file: r.source.extent.name, at: r.part.number})
	r.noteHole(lost)
}

// noteHole estimates where the lost records are in the commit log. The run's coverage bounds them, and the records of
// one second are mostly in log order.
func (r *runReader) noteHole(lost int64) {
	end := min(r.source.coverages.highest()+1, r.source.below)
	if r.covered.afterDamage {
		r.covered.extendTo(end - 1)
	}
	r.hole = Hole{Count: lost, Likely: r.covered.gaps, Bounds: Gap{-1, end}}
}

func (r *runReader) close() {
	r.ended = true
	r.source.extent.close()
}
