package timer

import (
	"cmp"
	"errors"
	"math"
	"slices"
)

// seekCost is how many records can be read in a row in the time of one binary search.
const seekCost = 64

// Pick lets an unread Browser of one second skip all but the wanted entries in large files, which it then searches
// instead of reading them. The entries have distinct log offsets; their Due may be 0 if it is unknown. Pick reports
// whether the Browser still reads everything.
//
// It relies on the order of arrival, which entries that were added again after damage do not keep.
func (b *Browser) Pick(wanted []Entry) (whole bool) {
	whole = true
	var parts []source
	for _, part := range b.parts {
		picked, ok := part.pick(b.From, wanted)
		if ok {
			whole, parts = false, append(parts, picked...)
		} else {
			parts = append(parts, part)
		}
	}
	b.parts = parts
	return whole
}

// pick returns the ranges of the wanted entries, or false if the source must be read.
func (s source) pick(second int64, wanted []Entry) (picked []source, ok bool) {
	if s.count <= seekCost*int64(len(wanted)) {
		return nil, false
	}
	compare := func(a, b *Entry) int { return cmp.Compare(a.LogOffset, b.LogOffset) }
	if s.ofHourRun {
		if s.count < manyRecords || slices.ContainsFunc(wanted, func(e Entry) bool { return e.Due == 0 }) {
			return nil, false
		}
		compare = func(a, b *Entry) int {
			return cmp.Or(cmp.Compare(msInSlot(a.Due, second), msInSlot(b.Due, second)), cmp.Compare(a.LogOffset, b.LogOffset))
		}
	}
	s.extent = s.extent.clone()
	defer s.extent.close()
	var rec farRecord
	for i := range wanted {
		c := s.seek(func(e *Entry) bool { return compare(e, &wanted[i]) < 0 })
		hit := s
		hit.extent = s.extent.clone()
		hit.from, hit.count = c.pos, 0
		// A cancel has an entry in each second that it may concern.
		for c.next(&rec) && rec.LogOffset == wanted[i].LogOffset {
			hit.to = c.pos
			hit.count++
		}
		if c.failed != nil || c.damaged {
			return nil, false
		}
		if hit.count > 0 {
			picked = append(picked, hit)
		}
	}
	return picked, true
}

// seeker is a cursor that remembers whether it has skipped damage.
type seeker struct {
	cursor
	damaged bool
}

// seek returns a cursor at the first record that is not before. A record is valid only at its own position, so a probe
// can begin anywhere.
func (s *source) seek(before func(e *Entry) bool) *seeker {
	c := &seeker{cursor: cursor{x: &s.extent, id: s.id, end: s.to, below: math.MaxInt64, unmapBehind: true}}
	from, to := s.from, s.to
	var rec farRecord
	for from < to && c.failed == nil {
		middle := (from + (to-from)/2) &^ (farAlign - 1)
		c.pos = middle
		if c.next(&rec) && c.pos-int64(len(rec.b)) < to && before(&rec.Entry) {
			from = c.pos
		} else {
			to = middle
		}
	}
	c.pos, c.below = from, s.below
	c.onDamage = func(_, _ int64) { c.damaged = true }
	return c
}

// BrowseFar returns a Browser of all far entries from a second on, for EachStored.
func (t *Timeline) BrowseFar(from int64) *Browser {
	b := &Browser{From: from, To: math.MaxInt64, t: t}
	f := t.far
	f.browsers++
	for p := range f.segments {
		b.parts = f.browseSegments(b.parts, p)
	}
	for _, r := range f.hours {
		b.parts = r.browse(b.parts, b.From, b.To)
	}
	for _, r := range f.days {
		for _, part := range r.parts {
			if !r.isDone(part.number) {
				b.parts = append(b.parts, r.source(part))
			}
		}
	}
	return b
}

// EachStored visits the far entries with log offsets in [from, to) until visit returns an error, and skips damage. With
// inOrder it reads little else, but relies on the order of arrival as Pick does.
func (b *Browser) EachStored(from, to int64, inOrder bool, visit func(second int64, item *Item) error) error {
	for i := range b.parts {
		s := &b.parts[i]
		if max(s.maxLog, s.coverages.highest()) < from {
			continue
		}
		ordered, c := inOrder && !s.ofHourRun, s.cursor()
		if ordered && from > 0 {
			c = &s.seek(func(e *Entry) bool { return e.LogOffset < from }).cursor
		}
		var rec farRecord
		var item Item
		var err error
		for err == nil && c.next(&rec) && (!ordered || rec.LogOffset < to) {
			if rec.LogOffset >= from && rec.LogOffset < to && rec.slot >= b.From {
				item.Entry, item.Record = rec.Entry, rec.record()
				err = visit(rec.slot, &item)
			}
		}
		s.extent.close()
		if err = errors.Join(err, c.failed); err != nil {
			return err
		}
	}
	return nil
}
