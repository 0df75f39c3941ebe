package locale

import (
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/text/duration"
	"github.com/wheelmq/wheelmq/internal/text/instant"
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

// ParseTime reads a time in the reader's zone.
//
// Deprecated: it drops the cause of a refusal, and does not know the broker's clock.
func (l Locale) ParseTime(text string) (ms int64, ok bool) {
	r, err := instant.Parse(text, time.UnixMilli(clock.Real{}.NowMillis()).In(l.Zone))
	return r.At.UnixMilli(), err == nil
}

// ParseDuration reads a duration such as "90s" or "-1d 12h".
//
// Deprecated: it drops the cause of a refusal.
func ParseDuration(text string) (ms int64, ok bool) {
	d, err := duration.Parse(text)
	return d.Milliseconds(), err == nil
}
