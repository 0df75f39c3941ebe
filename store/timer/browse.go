package timer

import (
	"errors"
	"fmt"
	"slices"
)

// Browser reads a snapshot of a range of seconds, sorted or not: far entries first, then near ones. Any one goroutine
// may read it; only Browse and Close belong to the Timeline's owner. No file that it reads is deleted while a Browser is open.
type Browser struct {
	From, To int64 // the seconds [From, To)

	t       *Timeline
	parts   []source
	cursor  *cursor // reads parts[0]; nil between parts
	near    []nearReader
	held    []*chunk // the files of near; a clone holds none
	damages []error
	lost    int64
	missing []Missing
	covered coverage // log offsets read from parts[0]
	gaps    []Gap
	// restored counts the entries that fill the gaps of an earlier part.
	restored int64
}

// Browse returns a Browser for the first range in [from, before) that may have entries, or nil. The range is one
// second, or the rest of an unsorted hour or day.
func (t *Timeline) Browse(from, before int64) *Browser {
	from = max(from, 0)
	first, ok := t.near.wheel.next(from)
	if far, has := t.far.nextToBrowse(from); has && (!ok || far < first) {
		first, ok = far, true
	}
	if !ok || first >= before {
		return nil
	}
	b := &Browser{From: first, To: min(before, t.far.unsortedEnd(first)), t: t}
	b.parts = t.far.browse(b.From, b.To)
	for second, has := t.near.wheel.next(b.From); has && second < b.To; second, has = t.near.wheel.next(second + 1) {
		b.takeNear(second)
	}
	return b
}

// Clone returns a second Browser of an unread snapshot. It needs no lock and must be closed before b.
func (b *Browser) Clone() *Browser {
	c := &Browser{From: b.From, To: b.To, parts: slices.Clone(b.parts), near: slices.Clone(b.near)}
	for i := range c.parts {
		c.parts[i].extent = b.parts[i].extent.clone()
	}
	return c
}

// takeNear adds the near entries of a second. They stay in their files, since a second may have millions.
func (b *Browser) takeNear(second int64) {
	r := b.t.near.read(second)
	b.held = append(b.held, r.held...)
	b.near = append(b.near, nearReader{second: second, blocks: r.blocks, open: r.open})
	if r.err != nil {
		b.damages = append(b.damages, r.err)
	}
	if m := r.missing; m.from < m.to {
		b.missing = append(b.missing, Missing{second, m.from, m.to})
	}
}

// Next returns the next entry and its second. A far record is valid until the next call.
func (b *Browser) Next() (second int64, item Item, ok bool) {
	for len(b.parts) > 0 {
		if second, item, ok = b.nextFar(); ok {
			return second, item, true
		}
		b.endPart()
	}
	for len(b.near) > 0 {
		n := &b.near[0]
		if n.entries.len() > 0 || n.nextBlock() {
			e := n.entries.pop(n.second)
			b.countRestored(e.LogOffset)
			return n.second, Item{Entry: e}, true
		}
		if n.err != nil {
			b.damages = append(b.damages, n.err)
			b.lost++ // at least
		}
		b.near = b.near[1:]
	}
	return 0, Item{}, false
}

func (b *Browser) nextFar() (second int64, item Item, ok bool) {
	if b.cursor == nil {
		b.cursor, b.covered = b.parts[0].cursor(), coverage{maxLog: -1}
		b.cursor.onDamage = func(_, _ int64) { b.covered.addDamage() }
	}
	var rec farRecord
	for b.cursor.next(&rec) {
		b.covered.addRecord(rec.LogOffset)
		b.countRestored(rec.LogOffset)
		if rec.slot >= b.From && rec.slot < b.To {
			return rec.slot, Item{Entry: rec.Entry, Record: rec.record()}, true
		}
	}
	return 0, Item{}, false
}

func (b *Browser) countRestored(logOffset int64) {
	if inGaps(b.gaps, logOffset) {
		b.restored++
	}
}

// FindLost describes what the snapshot lacks in the gaps that a clone has reported, or returns nil after an I/O error.
// b must be unread and stays so.
func (b *Browser) FindLost(gaps []Gap) *Lost {
	c := b.Clone()
	defer c.Close()
	lost := &Lost{From: b.From, To: b.To, Gaps: gaps, present: make(map[entryKey]struct{})}
	for second, item, more := c.Next(); more; second, item, more = c.Next() {
		if inGaps(gaps, item.LogOffset) {
			lost.present[entryKey{second, item.LogOffset}] = struct{}{}
		}
	}
	if slices.ContainsFunc(c.damages, func(err error) bool { return !errors.Is(err, ErrDamaged) }) {
		return nil
	}
	return lost
}

func inGaps(gaps []Gap, logOffset int64) bool {
	return slices.ContainsFunc(gaps, func(g Gap) bool { return logOffset > g.After && logOffset < g.Before })
}

// endPart closes the current part and records its losses.
func (b *Browser) endPart() {
	part, c := &b.parts[0], b.cursor
	lost := part.count - c.found - c.cut
	b.gaps = append(b.gaps, part.gaps(b.covered, lost)...)
	if c.failed != nil {
		b.damages = append(b.damages, c.failed)
	} else if lost > 0 {
		b.lost += lost
		b.damages = append(b.damages,
			fmt.Errorf("%w: %d of %d records of %s are missing", ErrDamaged, lost, part.count, part.extent.name))
	}
	part.extent.close()
	b.cursor, b.parts = nil, b.parts[1:]
}

// Err reports why entries are missing, once Next has returned false. It wraps ErrDamaged for corrupt files.
func (b *Browser) Err() error { return errors.Join(b.damages...) }

// Lost returns the number of damaged far entries in the files read, including those of other seconds, less those
// that were added again.
func (b *Browser) Lost() int64 { return max(0, b.lost-b.restored) }

// Gaps returns the commit log ranges that hold the records of the entries counted by Lost.
func (b *Browser) Gaps() []Gap { return b.gaps }

// Missing returns the commit log ranges to search for damaged near entries.
func (b *Browser) Missing() []Missing { return b.missing }

// Close releases the files.
func (b *Browser) Close() {
	for i := range b.parts {
		b.parts[i].extent.close()
	}
	for _, c := range b.held {
		c.readers--
	}
	b.held = nil
	if b.t != nil {
		b.t.far.browsers--
	}
	b.t = nil
	b.parts = nil
	b.cursor = nil
	b.near = nil
}

// nextToBrowse returns the first second >= from that may have entries. Unlike next, it skips empty periods.
func (f *far) nextToBrowse(from int64) (second int64, ok bool) {
	consider := func(s int64) {
		if !ok || s < second {
			second, ok = s, true
		}
	}
	for p, list := range f.segments {
		for _, s := range list {
			if s.count > 0 && p.end() > from {
				consider(max(from, s.minSlot))
			}
		}
	}
	for _, runs := range []map[int64]*run{f.hours, f.days} {
		for _, r := range runs {
			if s, has := r.next(from); has && r.period.end() > from {
				consider(s)
			}
		}
	}
	return second, ok
}

// unsortedEnd returns the end of the unsorted hour or day that holds second, or second+1 if it is sorted.
func (f *far) unsortedEnd(second int64) (end int64) {
	hour, day := hourPeriod(second), dayPeriod(second)
	if len(f.segments[day]) > 0 {
		return day.end()
	}
	if _, _, ok := f.ofDay(hour); ok || len(f.segments[hour]) > 0 {
		return hour.end()
	}
	return second + 1
}

// browse returns the sources with entries of [from, to) and suspends deletion until the Browser closes.
func (f *far) browse(from, to int64) (parts []source) {
	f.browsers++
	for day := dayPeriod(from); day.begin() < to; day.n++ {
		parts = f.browseSegments(parts, day)
		if r := f.days[day.n]; r != nil {
			parts = r.browse(parts, from, to)
		}
	}
	for hour := hourPeriod(from); hour.begin() < to; hour.n++ {
		parts = f.browseSegments(parts, hour)
		if r := f.hours[hour.n]; r != nil {
			parts = r.browse(parts, from, to)
		}
	}
	return parts
}

func (f *far) browseSegments(parts []source, p period) []source {
	for _, s := range f.segments[p] {
		parts = append(parts, s.source())
	}
	return parts
}

// browse appends the run's parts in [from, to), merging adjacent ones.
func (r *run) browse(parts []source, from, to int64) []source {
	var whole runPart
	for _, s := range r.parts[r.find(r.doneBelow):] {
		begin := r.partBegin(s.number)
		if r.isDone(s.number) || begin >= to || begin+r.period.partSeconds() <= from {
			continue
		}
		if whole.count == 0 {
			whole.pos = s.pos
		} else if s.pos != whole.pos+whole.bytes {
			parts = append(parts, r.source(whole))
			whole = runPart{pos: s.pos}
		}
		whole.bytes, whole.count = whole.bytes+s.bytes, whole.count+s.count
	}
	if whole.count > 0 {
		parts = append(parts, r.source(whole))
	}
	return parts
}
