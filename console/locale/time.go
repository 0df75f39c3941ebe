package locale

import (
	"strconv"
	"strings"
	"time"

	"github.com/wheelmq/wheelmq/internal/duration"
)

// Lengths of time in milliseconds.
const (
	Second int64 = 1000
	Minute       = 60 * Second
	Hour         = 60 * Minute
	Day          = 24 * Hour
)

// InputLayout is the layout of a datetime-local field.
const InputLayout = "2006-01-02T15:04:05.999"

// maxMs is the end of the year 9999.
const maxMs = 253402300799999

var units = []struct {
	ms   int64
	text string
}{{Day, "%s d"}, {Hour, "%s h"}, {Minute, "%s m"}, {Second, "%s s"}}

// Duration formats milliseconds in their two largest units: "4 m 12 s".
func (l Locale) Duration(ms int64) string {
	for i, unit := range units {
		if ms/unit.ms == 0 {
			continue
		}
		text := l.T(unit.text, ms/unit.ms)
		if rest := max(ms, -ms) % unit.ms; i+1 < len(units) && rest >= units[i+1].ms {
			text += " " + l.T(units[i+1].text, rest/units[i+1].ms)
		}
		return text
	}
	return l.T("%s ms", ms)
}

// Relative formats a distance from now: "in 4 m 12 s", "3 s ago".
func (l Locale) Relative(ms int64) string {
	switch {
	case ms >= Second:
		return l.T("in %s", l.Duration(ms))
	case ms <= -Second:
		return l.T("%s ago", l.Duration(-ms))
	}
	return l.T("now")
}

// Format formats Unix milliseconds in the reader's zone. 0 gives "".
func (l Locale) Format(ms int64, layout string) string {
	if ms == 0 {
		return ""
	}
	return time.UnixMilli(ms).In(l.Zone).Format(layout)
}

// ParseTime reads Unix milliseconds, RFC 3339, or a date and time in the reader's zone.
func (l Locale) ParseTime(text string) (ms int64, ok bool) {
	if ms, err := strconv.ParseInt(text, 10, 64); err == nil {
		return ms, ms > 0 && ms <= maxMs
	}
	for _, layout := range []string{time.RFC3339, InputLayout, "2006-01-02T15:04", time.DateOnly} {
		if at, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), l.Zone); err == nil {
			return at.UnixMilli(), at.UnixMilli() > 0
		}
	}
	return 0, false
}

// ParseDuration reads Go's syntax with optional whole days and spaces: "90s", "-1d 12h".
func ParseDuration(text string) (ms int64, ok bool) {
	d, err := duration.Parse(strings.ToLower(text))
	return d.Milliseconds(), err == nil
}
