package timer

import (
	"cmp"
	"fmt"
	"math"
	"path"
	"slices"
)

const (
	// maxMappedSegments bounds the segments that are mapped for writing.
	maxMappedSegments = 2048
	// hoursAhead is the span after nearEnd, in seconds, whose segments are hourly rather than daily.
	hoursAhead = 46 * secondsPerHour
	// maxSortedHours bounds the hour runs ahead of the reader, so that a start after long downtime does not sort
	// everything at once. Runs behind it do not count: one undeliverable entry keeps them all.
	maxSortedHours = 4
)

// far stores whole records by due time: one segment per hour for the next two days, one per day after that. A job
// splits a day into hours when it is 48 hours away; another sorts an hour into seconds before it starts. Both produce
// a run, and their inputs are deleted once a checkpoint references it. An hour can be read when all its records are
// in its run.
type far struct {
	opts     Options
	dir      string
	chunk    int64 // size of a file, bytes
	nearEnd  int64 // first second that accepts entries
	hoursEnd int64 // start of the first day with a daily segment
	readHour int64 // number of the hour that a read last asked for
	nextID   uint64

	segments map[period][]*segment // ordered by id; the last one is appended to
	hours    map[int64]*run        // by hour number
	days     map[int64]*run        // by day number
	counts   map[int64]*[secondsPerHour]uint32
	unsorted int64                // lower bound of the slots in segments and day runs
	scanned  map[period]coverages // found by the recovery scan; nil after an open with a state

	recent []recent // indexed by recentOf; nil before the first entry

	mapped       []*segment // segments that may be mapped
	tick         uint64
	mayNeedSort  bool
	sorting      *sortJob
	cleaning     *cleanJob
	browsers     int       // open Browsers; they suspend deletion
	dropped      []removal // obsolete, but a saved state may reference them
	removed      []removal // ready for deletion
	mayNeedClean bool      // a state was saved since the last cleanJob

	unsynced []unsynced // ranges that the last state needs synced
	newNames bool       // the directory needs a sync too

	damaged  int64 // records lost since Open
	reported map[damage]bool
}

// The cache of write targets holds every hourly segment and nearly three years of daily ones.
const (
	recentHours = 128
	recentDays  = 1024
)

// recent caches the write target of a period: the map lookups cost as much as copying a record.
type recent struct {
	period  period
	segment *segment                // nil if nothing is cached
	counts  *[secondsPerHour]uint32 // nil for a day
}

func recentOf(p period) int64 {
	if p.day {
		return recentHours + p.n%recentDays
	}
	return p.n % recentHours
}

func (f *far) forgetRecent() { clear(f.recent) }

func newFar(opts Options) *far {
	return &far{
		opts: opts, dir: path.Join(opts.Dir, "far"), chunk: int64(opts.ChunkSize), nextID: 1, unsorted: math.MaxInt64,
		segments: make(map[period][]*segment), hours: make(map[int64]*run), days: make(map[int64]*run),
		counts: make(map[int64]*[secondsPerHour]uint32), reported: make(map[damage]bool), mayNeedSort: true,
	}
}

func (f *far) extent(name string) extent {
	return extent{fs: f.opts.FS, name: path.Join(f.dir, name), chunk: f.chunk}
}

func (f *far) newID() uint64 {
	f.nextID++
	return f.nextID - 1
}

// periodOf returns the period that stores new entries of slot.
func (f *far) periodOf(slot int64) period {
	if slot < f.hoursEnd {
		return hourPeriod(slot)
	}
	return dayPeriod(slot)
}

// add stores an entry and a copy of its record. After an error nothing has changed.
func (f *far) add(e Entry, slot int64, record []byte) error {
	if slot < f.nearEnd || int(e.Size) != len(record) || !slotFits(&e, slot) {
		return fmt.Errorf("%w: %+v with %d bytes in second %d", ErrInvalid, e, len(record), slot)
	}
	p := f.periodOf(slot)
	r := f.targetOf(p)
	if err := r.segment.append(&e, slot, record); err != nil {
		return fmt.Errorf("timer: %s: %w", p, err)
	}
	f.unsorted = min(f.unsorted, slot)
	if !p.day {
		r.counts[slot%secondsPerHour]++
	}
	return nil
}

// targetOf returns the segment and counters for new entries of a period.
func (f *far) targetOf(p period) *recent {
	if f.recent == nil {
		f.recent = make([]recent, recentHours+recentDays)
	}
	r := &f.recent[recentOf(p)]
	if r.segment == nil || r.period != p {
		*r = recent{period: p, segment: f.writable(p)}
		if !p.day {
			r.counts = f.countsOf(p.n)
		}
	}
	f.tick++
	r.segment.used = f.tick
	if x := &r.segment.x; x.b == nil && len(x.maps) == 0 { // b saves a cache miss in the map
		f.trackMapping(r.segment)
	}
	return r
}

// countsOf returns the per-second counters of an hour.
func (f *far) countsOf(hour int64) *[secondsPerHour]uint32 {
	c := f.counts[hour]
	if c == nil {
		c = new([secondsPerHour]uint32)
		f.counts[hour] = c
	}
	return c
}

// writable returns the open segment of a period, creating one if needed.
func (f *far) writable(p period) *segment {
	list := f.segments[p]
	var s *segment
	if len(list) > 0 {
		s = list[len(list)-1]
	}
	if s == nil || s.closed {
		s = newSegment(f, p, f.newID())
		f.segments[p] = append(list, s)
	}
	return s
}

// rotate closes the segment of slot, so that the next entry starts a new one.
func (f *far) rotate(slot int64) {
	if list := f.segments[f.periodOf(slot)]; len(list) > 0 {
		last := list[len(list)-1]
		last.closed = true
		f.unmap(last)
		f.forgetRecent()
	}
}

// trackMapping registers a segment about to be mapped. At the limit it unmaps the least recently used half.
func (f *far) trackMapping(s *segment) {
	if len(f.mapped) >= maxMappedSegments {
		slices.SortFunc(f.mapped, func(a, b *segment) int { return cmp.Compare(a.used, b.used) })
		for _, old := range f.mapped[:maxMappedSegments/2] {
			old.x.close()
		}
		f.mapped = slices.Delete(f.mapped, 0, maxMappedSegments/2)
	}
	f.mapped = append(f.mapped, s)
}

func (f *far) unmap(s *segment) {
	s.x.close()
	f.mapped = slices.DeleteFunc(f.mapped, func(o *segment) bool { return o == s })
}

// next returns the first second >= from that may have entries.
func (f *far) next(from int64) (second int64, ok bool) {
	for _, r := range f.hours {
		if s, has := r.next(from); has && (!ok || s < second) {
			second, ok = s, true
		}
	}
	if f.unsorted != math.MaxInt64 {
		if s := max(f.unsorted, from); !ok || s < second {
			return s, true
		}
	}
	return second, ok
}

// findUnsorted recomputes f.unsorted.
func (f *far) findUnsorted() {
	f.unsorted = math.MaxInt64
	for _, list := range f.segments {
		for _, s := range list {
			f.unsorted = min(f.unsorted, s.minSlot)
		}
	}
	for _, r := range f.days {
		if s, ok := r.next(0); ok {
			f.unsorted = min(f.unsorted, s)
		}
	}
}

// count returns the number of entries of a second. For an unsorted hour it counts only those seen since Open.
func (f *far) count(second int64) int64 {
	n := int64(0)
	p := hourPeriod(second)
	if r := f.hours[p.n]; r != nil {
		s, _ := r.part(p.part(second))
		n = s.count
	}
	if c := f.counts[p.n]; c != nil {
		n += int64(c[second%secondsPerHour])
	}
	return n
}

// done drops the entries of all seconds up to and including second.
func (f *far) done(second int64) {
	for n, r := range f.hours {
		if r.period.begin() > second {
			continue
		}
		r.doneBelow = max(r.doneBelow, min(r.period.part(second), r.period.parts()-1)+1)
		if _, left := r.next(second + 1); !left {
			f.dropRun(r)
			delete(f.hours, n)
			f.mayNeedSort = true
		}
	}
	f.dropUnsorted(second)
}

// dropUnsorted drops past periods that a full disk left unsorted. It does nothing while a sort is running.
func (f *far) dropUnsorted(second int64) {
	if f.unsorted > second || f.sorting != nil {
		return
	}
	changed := false
	f.forgetRecent()
	for p, list := range f.segments {
		if p.end() > second+1 {
			continue
		}
		for _, s := range list {
			f.unmap(s)
			f.dropSegment(s)
		}
		delete(f.segments, p)
		if !p.day {
			delete(f.counts, p.n)
		}
		changed = true
	}
	for _, r := range f.days {
		for hour := hourPeriod(r.period.begin()); hour.end() <= min(second+1, r.period.end()); hour.n++ {
			if _, _, ok := f.ofDay(hour); ok {
				f.takeHour(hour)
				delete(f.counts, hour.n)
				changed = true
			}
		}
	}
	if changed {
		f.findUnsorted()
		f.mayNeedSort = true
	}
}

// dropRun marks a run as obsolete. Its files are deleted once a state without it is saved.
func (f *far) dropRun(r *run) {
	f.dropped = append(f.dropped, removal{fileName{period: r.period, kind: runKind, id: r.id}, r.x.name, r.x.chunks(r.length)})
}

// dropSegment is dropRun for a segment.
func (f *far) dropSegment(s *segment) {
	chunks := max(s.x.reserved, s.length)/s.x.chunk + 1
	f.dropped = append(f.dropped, removal{fileName{period: s.period, kind: segmentKind, id: s.id}, s.x.name, chunks})
}

func (f *far) stats(s *Stats) {
	for _, list := range f.segments {
		for _, seg := range list {
			s.Far += seg.count
			s.FarBytes += seg.length
			s.Files += int(seg.x.chunks(seg.length))
		}
	}
	for _, runs := range []map[int64]*run{f.hours, f.days} {
		for _, r := range runs {
			s.Far += r.remaining()
			s.FarBytes += r.length
			s.Files += int(r.x.chunks(r.length)) + 1
		}
	}
	s.Damaged += f.damaged
}

func (f *far) close() {
	for _, s := range f.mapped {
		s.x.close()
	}
	f.mapped = nil
}

// has reports whether the recovery scan found an entry, whose slot may be near by now.
func (f *far) has(slot, logOffset int64) bool {
	for _, p := range [...]period{hourPeriod(slot), dayPeriod(slot)} {
		if f.scanned[p].has(logOffset) {
			return true
		}
	}
	return false
}

func (f *far) runs(day bool) map[int64]*run {
	if day {
		return f.days
	}
	return f.hours
}

// ofDay returns the day run and its part for an hour.
func (f *far) ofDay(hour period) (day *run, s runPart, ok bool) {
	if hour.day {
		return nil, runPart{}, false
	}
	if day = f.days[hour.n/hoursPerDay]; day != nil {
		s, ok = day.part(hour.n % hoursPerDay)
	}
	return day, s, ok
}

// takeHour removes a sorted hour from its day run.
func (f *far) takeHour(hour period) {
	day, s, ok := f.ofDay(hour)
	if !ok {
		return
	}
	day.taken |= 1 << s.number
	if day.remaining() == 0 {
		f.dropRun(day)
		delete(f.days, day.period.n)
	}
}

const (
	secondsPerDay = 24 * secondsPerHour
	hoursPerDay   = 24
)

// period is an hour or a UTC day, numbered from the Unix epoch.
type period struct {
	day bool
	n   int64
}

func hourPeriod(second int64) period { return period{n: second / secondsPerHour} }

func dayPeriod(second int64) period { return period{day: true, n: second / secondsPerDay} }

func (p period) seconds() int64 {
	if p.day {
		return secondsPerDay
	}
	return secondsPerHour
}

func (p period) begin() int64 { return p.n * p.seconds() }

func (p period) end() int64 { return p.begin() + p.seconds() }

// parts returns the number of parts in the period's run: an hour is sorted by second, a day by hour.
func (p period) parts() int64 { return p.seconds() / p.partSeconds() }

func (p period) partSeconds() int64 {
	if p.day {
		return secondsPerHour
	}
	return 1
}

func (p period) part(second int64) int64 { return (second - p.begin()) / p.partSeconds() }

func (p period) has(second int64) bool { return second >= p.begin() && second < p.end() }

func (p period) String() string {
	if p.day {
		return fmt.Sprintf("day%06d", p.n)
	}
	return fmt.Sprintf("hour%07d", p.n)
}
