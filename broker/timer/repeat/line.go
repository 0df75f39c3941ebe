package repeat

import (
	"iter"
	"math/bits"
	"time"
)

// set has bit n for the value n of a field.
type set uint64

func (s set) has(n int) bool { return s>>n&1 != 0 }

// from yields the values of s that are not less than least.
func (s set) from(least int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for rest := uint64(s) >> least << least; rest != 0 && yield(bits.TrailingZeros64(rest)); {
			rest &= rest - 1
		}
	}
}

// A shape is all that the two day fields need to know of a month.
type shape struct {
	length int
	first  time.Weekday
}

const shortestMonth = 28

func (m shape) weekday(day int) time.Weekday { return (m.first + time.Weekday(day-1)) % 7 }

// The years that a line can name, and how far a line without years is searched. February 29 falls on the same weekday
// again after at most 40 years.
const (
	firstYear, lastYear = 1970, 2199
	searchedYears       = 40
)

// A line is the meaning of a cron line, whatever its dialect. Equal lines have the same runs.
type line struct {
	seconds, minutes, hours, months set
	days                            [4][7]set // by the length of the month and its first weekday
	years                           [4]set    // from firstYear; empty means every year
}

// setDays evaluates the day fields for each shape of a month.
func (l *line) setDays(matches func(m shape, day int) bool) {
	for extra := range l.days {
		for first := range l.days[extra] {
			m := shape{shortestMonth + extra, time.Weekday(first)}
			for day := 1; day <= m.length; day++ {
				if matches(m, day) {
					l.days[extra][first] |= 1 << day
				}
			}
		}
	}
}

func (l *line) addYear(year int) { l.years[(year-firstYear)/64] |= 1 << ((year - firstYear) % 64) }

// yearsFrom yields the years to search.
func (l *line) yearsFrom(least int) iter.Seq[int] {
	return func(yield func(int) bool) {
		if l.years == [4]set{} {
			for year := least; year <= least+searchedYears && yield(year); {
				year++
			}
			return
		}
		for year := max(least, firstYear); year <= lastYear; year++ {
			if l.years[(year-firstYear)/64].has((year-firstYear)%64) && !yield(year) {
				return
			}
		}
	}
}

// next returns the first match later than after. Both are milliseconds on a calendar without summer time.
func (l *line) next(after int64) (at int64, ok bool) {
	from := time.UnixMilli(after).UTC().Truncate(time.Second).Add(time.Second)
	for year := range l.yearsFrom(from.Year()) {
		for month := range l.months.from(1) {
			first := time.Date(year, time.Month(month), 1, 0, 0, 0, 0, time.UTC)
			last := first.AddDate(0, 1, -1)
			for day := range l.days[last.Day()-shortestMonth][first.Weekday()].from(1) {
				midnight := first.Unix() + int64(day-1)*secondsPerDay
				if second, ok := l.secondOfDay(from.Unix() - midnight); ok {
					return (midnight + second) * 1000, true
				}
			}
		}
	}
	return 0, false
}

const secondsPerDay = 24 * 3600

// secondOfDay returns the first matching second of a day that is not less than least.
func (l *line) secondOfDay(least int64) (second int64, ok bool) {
	from := int(min(max(least, 0), secondsPerDay))
	for hour := range l.hours.from(from / 3600) {
		for minute := range l.minutes.from(max(from-hour*3600, 0) / 60) {
			start := hour*3600 + minute*60
			for second := range l.seconds.from(max(from-start, 0)) {
				return int64(start + second), true
			}
		}
	}
	return 0, false
}
