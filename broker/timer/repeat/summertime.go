package repeat

import "time"

// summerTime says what becomes of a run whose time of day a zone skips or repeats.
type summerTime int

const (
	// likeCrontab runs a line that names its hours at the end of a gap, and in the first pass of a repeated hour.
	likeCrontab summerTime = iota
	// everyPass drops a run in a gap and doubles one in a repeated hour.
	everyPass
	// secondPass drops a run in a gap, and runs only in the second pass of a repeated hour.
	secondPass
)

const everyHour = 1<<24 - 1

const (
	// maxPeriods ends the search for a line whose every match summer time skips. So many periods reach past lastYear.
	maxPeriods = 800
	// endOfTime is the start of the year 10000. Later times could overflow.
	endOfTime = 253_402_300_800_000
)

// nextMatch searches one period of constant UTC offset after another.
func (r Rule) nextMatch(after int64) (at int64, ok bool) {
	onceADay := r.dialect.summerTime == likeCrontab && r.line.hours != everyHour
	for in, periods := after, 0; in < endOfTime && periods < maxPeriods; periods++ {
		start, end := r.period(in)
		offset := r.offset(in)
		local := after + offset
		if onceADay {
			local = max(local, start-1+r.offset(start-1))
		}
		if local, ok = r.line.next(local); !ok || local-offset >= endOfTime {
			return 0, false
		}
		beforeNextPeriod := local-r.offset(end) < end
		switch {
		case local-offset < end && (beforeNextPeriod || r.dialect.summerTime != secondPass):
			return local - offset, true
		case onceADay && beforeNextPeriod:
			return end, true
		}
		in, after = end, end-1
	}
	return 0, false
}

// period returns a range [start, end) around at in which the zone's offset is constant.
func (r Rule) period(at int64) (start, end int64) {
	from, to := time.UnixMilli(at).In(r.zone).ZoneBounds()
	switch {
	case to.IsZero():
		return from.UnixMilli(), 1 << 62
	case to.UnixMilli() <= at: // ZoneBounds may end a leap year a day early
		to = to.Add(24 * time.Hour)
	}
	return from.UnixMilli(), to.UnixMilli()
}

func (r Rule) offset(at int64) int64 {
	_, seconds := time.UnixMilli(at).In(r.zone).Zone()
	return int64(seconds) * 1000
}
