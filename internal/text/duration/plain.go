package duration

import (
	"math"
	"time"
)

const (
	maxPlainDigits = 18 // fit an int64
	maxPlainMs     = math.MaxInt64 / int64(time.Millisecond)
)

// Plain reads a whole number with one of the units ms, s, m, h and d, without an allocation. It returns ms. Where ok is
// true, Parse agrees.
func Plain(text []byte) (ms int64, ok bool) {
	digits := 0
	for ; digits < len(text) && '0' <= text[digits] && text[digits] <= '9'; digits++ {
		ms = 10*ms + int64(text[digits]-'0')
	}
	unit := int64(0)
	switch string(text[digits:]) {
	case "ms":
		unit = 1
	case "s":
		unit = 1000
	case "m":
		unit = 60_000
	case "h":
		unit = 3_600_000
	case "d":
		unit = 86_400_000
	}
	if digits == 0 || digits > maxPlainDigits || unit == 0 || ms > maxPlainMs/unit {
		return 0, false
	}
	return ms * unit, true
}
