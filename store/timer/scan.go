package timer

import (
	"cmp"
	"math"
	"slices"
)

// scan recovers without a state. A run with an index is complete and supersedes the older files of its period.
func (r *recovery) scan() error {
	r.far.scanned = make(map[period]coverages)
	list := make([]*extentFiles, 0, len(r.files))
	for _, f := range r.files {
		list = append(list, f)
	}
	r.chunkSize()
	// Newest first.
	slices.SortFunc(list, func(a, b *extentFiles) int { return cmp.Compare(b.id, a.id) })
	newest := make(map[period]uint64)
	for _, f := range list {
		if f.kind != runKind || !f.index || newest[f.period] > f.id {
			continue
		}
		newest[f.period] = f.id
		if err := r.scanRun(f); err != nil {
			return err
		}
	}
	for _, day := range r.far.days {
		for _, s := range day.parts {
			if hour := hourPeriod(s.minSlot); newest[hour] > day.id {
				r.far.takeHour(hour)
			}
		}
	}
	slices.Reverse(list)
	for _, f := range list {
		if f.kind == segmentKind && f.id > newest[f.period] {
			if err := r.scanSegment(f); err != nil {
				return err
			}
		}
	}
	return nil
}

// chunkSize adopts the size of the existing files, overriding the option.
func (r *recovery) chunkSize() {
	size := int64(0)
	for _, f := range r.files {
		for _, n := range f.chunks {
			size = max(size, n)
		}
	}
	if size > 0 {
		r.far.chunk = size
	}
}

func (r *recovery) scanRun(f *extentFiles) error {
	length := int64(0)
	for n := range f.chunks {
		length = max(length, (n+1)*r.far.chunk)
	}
	got, err := r.openRun(f.period, f.id, length)
	if err != nil {
		return err
	}
	r.far.scanned[got.period] = r.far.scanned[got.period].with(got.coverages...)
	if got.period.day {
		r.far.hoursEnd = max(r.far.hoursEnd, got.period.end())
	}
	return r.adoptRun(got)
}

// scanSegment reads a segment up to its last valid record.
func (r *recovery) scanSegment(f *extentFiles) error {
	s := newSegment(r.far, f.period, f.id)
	end := int64(0)
	for n := range f.chunks {
		end = max(end, n+1)
	}
	_ = r.keep(&s.x, upTo(end)) // the last chunks may be incomplete
	has, err := r.read(s, end*s.x.chunk)
	if err != nil {
		return err
	}
	// No saved state vouches for these pages: the previous run may have ended with a failed sync.
	if err := s.x.rewrite(s.length); err != nil {
		return err
	}
	r.far.scanned[s.period] = r.far.scanned[s.period].with(has)
	if !s.period.day {
		r.far.hoursEnd = max(r.far.hoursEnd, dayPeriod(s.period.begin()).end())
	}
	err = r.adoptSegment(s, f)
	// The records of a gap will be added again. A new segment keeps both in log order.
	s.closed = s.closed || len(has.gaps) > 0
	return err
}

// read counts a segment's records up to the end of the commit log. It reports damage only if valid records follow;
// damage at the end is a torn write.
func (r *recovery) read(s *segment, end int64) (has coverage, err error) {
	from := source{extent: s.x.clone(), id: s.id, to: end, below: math.MaxInt64}
	defer from.extent.close()
	c := from.cursor()
	c.skipHoles = true
	has.maxLog = -1
	var places []damage
	var rec farRecord
	c.onDamage = func(pos, n int64) {
		places = append(places, damage{from.extent.file(pos), pos % from.extent.chunk, n})
		has.addDamage()
	}
	valid := 0
	for c.next(&rec) && rec.LogOffset < r.logEnd {
		if !s.period.has(rec.slot) {
			continue
		}
		has.addRecord(rec.LogOffset)
		s.length, valid = c.pos, len(places)
		s.added(&rec.Entry, rec.slot)
		if !s.period.day {
			r.far.countsOf(s.period.n)[rec.slot%secondsPerHour]++
		}
	}
	if valid > 0 {
		r.far.report(places[:valid], int64(valid), damage{file: s.x.name, at: -1})
	}
	return has, c.failed
}
