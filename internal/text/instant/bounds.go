package instant

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/wheelmq/wheelmq/internal/text/duration"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

// The ends of time. The first is not 0, which stands for no time at all.
var (
	first = time.UnixMilli(1).UTC()
	last  = time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC)
)

// anEnd matches the numbers with which people say "from the start" and "for ever".
var anEnd = regexp.MustCompile(`^(1|9{15,})$`)

// ParseOpen is Parse that also takes the ends of time: 1, a date before 1970, and a long row of nines.
func ParseOpen(text string, now time.Time) (Reading, error) {
	if _, err := strconv.ParseInt(text, 10, 64); err == nil && !anEnd.MatchString(text) {
		return Parse(text, now)
	}
	return ParseLoose(text, now)
}

// ParseLoose is ParseOpen for a time that changes nothing, so that a slip does no harm. Any positive number that Parse
// refuses is milliseconds.
func ParseLoose(text string, now time.Time) (Reading, error) {
	r, refusal := Parse(text, now)
	if refusal == nil || len(text) > maxBytes {
		return r, refusal
	}
	r, err := read(plaintext.Narrow(text), now)
	if ms, notNumber := strconv.ParseUint(text, 10, 63); notNumber == nil && ms > 0 && !looksLikeDate(text) {
		r, err = Reading{At: time.UnixMilli(int64(ms))}, nil
	}
	switch {
	case err != nil:
		return Reading{}, refusal
	case r.At.Before(first):
		r.At = first
	case r.At.After(last):
		r.At = last
	}
	return r, nil
}

func looksLikeDate(digits string) bool { return compact.MatchString(digits) || readsAsHour(digits) }

// ParseSince is ParseLoose for the start of a read. A duration with any sign lies before now.
func ParseSince(text string, now time.Time) (Reading, error) {
	if _, err := duration.Parse(text); err == nil {
		text = "-" + strings.TrimLeft(plaintext.Narrow(text), "+-")
	}
	return ParseLoose(text, now)
}

// ParseStart reads the start of a virtual clock, which may well lie decades ago.
func ParseStart(text string, now time.Time) (Reading, error) {
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return Reading{At: at}, nil
	}
	if digitsOnly.MatchString(text) {
		now = time.UnixMilli(leastMillis).In(now.Location())
		return ParseLoose(text, now)
	}
	return Parse(text, now)
}
