// Package repeat computes when the runs of a recurring message are due. It has no clock and no state. Times are Unix
// milliseconds.
package repeat

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // a container image may have no zone files

	"github.com/robfig/cron/v3"

	"github.com/wheelmq/wheelmq/internal/duration"
)

// Limits of a rule.
const (
	maxRuleBytes = 255
	minInterval  = time.Second
	maxInterval  = 87_840 * time.Hour // ten leap years
)

// Rule is a parsed WMQ_REPEAT: an interval, or a cron line in a time zone.
type Rule struct {
	text    string
	everyMs int64
	line    *cron.SpecSchedule // evaluated in UTC, which stands in for the zone's calendar
	zone    *time.Location
}

var parser = cron.NewParser(
	cron.SecondOptional | cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor)

// Parse parses "@every 90s", "@daily" or a cron line of five fields, or six with seconds first. The prefix
// "CRON_TZ=zone" or "TZ=zone" sets the time zone, which is UTC otherwise.
func Parse(text string) (Rule, error) {
	if len(text) > maxRuleBytes {
		return Rule{}, fmt.Errorf("the rule has %d bytes, the limit is %d", len(text), maxRuleBytes)
	}
	fields := strings.Fields(text)
	r := Rule{text: strings.Join(fields, " "), zone: time.UTC}
	if err := r.parse(fields); err != nil {
		return Rule{}, fmt.Errorf("rule %q: %w", text, err)
	}
	return r, nil
}

var errSyntax = errors.New(`want an interval like "@every 90s" or a cron line like "TZ=Europe/Berlin 30 9 * * MON-FRI"`)

func (r *Rule) parse(fields []string) (err error) {
	if len(fields) == 0 || strings.ContainsFunc(r.text, func(c rune) bool { return c < ' ' || c > '~' }) {
		return errSyntax
	}
	if name, ok := strings.CutPrefix(strings.TrimPrefix(fields[0], "CRON_"), "TZ="); ok {
		if r.zone, err = loadZone(name); err != nil {
			return err
		}
		fields = fields[1:]
	}
	line := strings.ToLower(strings.Join(fields, " "))
	if interval, ok := strings.CutPrefix(line, "@every"); ok {
		d, err := duration.Parse(interval)
		if err != nil || d < minInterval || d > maxInterval || d%time.Millisecond != 0 {
			return errors.New("want an interval from 1s to ten years in the units d, h, m, s and ms")
		}
		r.everyMs = d.Milliseconds()
		return nil
	}
	parsed, err := parser.Parse(line)
	if err != nil {
		return fmt.Errorf("%w; %w", err, errSyntax)
	}
	// The library accepts "," as a field that never matches, and would search for years second by second.
	s, ok := parsed.(*cron.SpecSchedule)
	if !ok || slices.Contains([]uint64{s.Second, s.Minute, s.Hour, s.Dom, s.Month, s.Dow}, 0) {
		return errSyntax
	}
	s.Location, r.line = time.UTC, s
	return nil
}

var (
	// zoneName excludes other paths to the same zone file, which keeps the cache small.
	zoneName = regexp.MustCompile(`^[A-Z][\w+-]*(/[A-Z][\w+-]*){0,2}$`)
	zones    sync.Map // *time.Location by name
)

func loadZone(name string) (*time.Location, error) {
	cached, _ := zones.Load(name)
	if zone, ok := cached.(*time.Location); ok {
		return zone, nil
	}
	if name == "Local" || !zoneName.MatchString(name) {
		return nil, fmt.Errorf("unknown time zone %s; want a name like Asia/Shanghai", name)
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("%w; want a name like Asia/Shanghai", err)
	}
	zones.Store(name, zone)
	return zone, nil
}

// String returns the rule with single spaces.
func (r Rule) String() string { return r.text }

// Calendar reports whether the rule is a cron line, which follows the wall clock.
func (r Rule) Calendar() bool { return r.line != nil }

// Next returns the first run later than after and not before from. An interval counts from from, so late deliveries do
// not shift it. ok is false if a cron line has no match within five years.
func (r Rule) Next(from, after int64) (at int64, ok bool) {
	switch {
	case r.Calendar():
		return r.nextMatch(max(after, from-1))
	case after < from:
		return from, true
	}
	return from + ((after-from)/r.everyMs+1)*r.everyMs, true
}

const everyHour = 1<<24 - 1

// nextMatch searches one period of constant UTC offset after another. Left to itself, the library would drop a run
// when summer time begins and double one when it ends. As in cron(8), a line that names its hours runs at the end of a
// gap, and only in the first pass of a repeated hour.
func (r Rule) nextMatch(after int64) (at int64, ok bool) {
	namesHours := r.line.Hour&everyHour != everyHour
	for in := after; ; {
		start, end := r.period(in)
		offset := r.offset(in)
		local := after + offset
		if namesHours {
			local = max(local, start-1+r.offset(start-1))
		}
		match := r.line.Next(time.UnixMilli(local).UTC())
		switch local = match.UnixMilli(); {
		case match.IsZero():
			return 0, false
		case local-offset < end:
			return local - offset, true
		case namesHours && local-r.offset(end) < end:
			return end, true
		}
		in, after = end, end-1
	}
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
