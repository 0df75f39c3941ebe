// Package duration reads the durations that people type.
package duration

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

var errSyntax = errors.New("want a duration such as 90s, 2h or 1d12h")

// Parse is time.ParseDuration with optional leading days of 24 hours, and with spaces around units: "-1d 12h".
func Parse(text string) (time.Duration, error) {
	const numeric = "0123456789."
	fields := strings.Fields(text)
	for i := 1; i < len(fields); i++ {
		before := fields[i-1]
		if strings.ContainsAny(before[len(before)-1:], numeric) && strings.ContainsAny(fields[i][:1], numeric) {
			return 0, errSyntax // "1 30m" is not 130 minutes
		}
	}
	text = strings.Join(fields, "")
	if signed, rest, ok := strings.Cut(text, "d"); ok {
		digits := strings.TrimLeft(signed, "+-")
		days, err := strconv.ParseUint(digits, 10, 32)
		if err != nil {
			return 0, errSyntax
		}
		text = strings.TrimSuffix(signed, digits) + strconv.FormatUint(24*days, 10) + "h" + rest
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, errSyntax
	}
	return d, nil
}
