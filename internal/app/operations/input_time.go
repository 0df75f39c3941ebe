package operations

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/text/duration"
	"github.com/wheelmq/wheelmq/internal/text/instant"
)

// An Instant is a time in an input, as a person or a script wrote it. Bind sets Ms.
type Instant struct {
	Given bool
	Ms    int64
	text  string
}

// UnmarshalJSON implements json.Unmarshaler.
func (i *Instant) UnmarshalJSON(b []byte) error {
	i.Given, i.text = string(b) != "null", TextOf(b)
	return nil
}

// TextOf returns the content of a JSON string, "" for null, and any other value as it is written.
func TextOf(value json.RawMessage) (text string) {
	if json.Unmarshal(value, &text) != nil {
		return string(value)
	}
	return text
}

// ReadTime reads a time of the action's input, in UTC unless the text names a zone. A relative time counts from the clock of
// the view, which may be virtual.
func (a *Action) ReadTime(v *View, machine clock.Clock, name, text string) (read instant.Reading, err error) {
	nowMs := machine.NowMillis()
	if instant.NeedsClock(text, time.UnixMilli(nowMs)) {
		if nowMs, err = v.nowMs(); err != nil {
			return read, err
		}
	}
	parse := instant.ParseOpen
	if !a.Changes() && (name == "from" || name == "to") {
		parse = instant.ParseLoose
	}
	if read, err = parse(text, time.UnixMilli(nowMs).UTC()); err != nil {
		err = Invalid("%s: %.100q is not a time: %v", name, text, err)
	}
	return read, err
}

// A Duration in an input is a text with units, or a number of milliseconds. It is never negative.
type Duration time.Duration

// UnmarshalJSON implements json.Unmarshaler.
func (d *Duration) UnmarshalJSON(b []byte) error { return d.UnmarshalText([]byte(TextOf(b))) }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Duration) UnmarshalText(text []byte) error {
	read, err := ParseDuration(string(text))
	*d = Duration(read)
	return err
}

// ParseDuration reads the text of a Duration.
func ParseDuration(text string) (time.Duration, error) {
	d, err := duration.Parse(text)
	if ms, notPlain := strconv.ParseInt(text, 10, 64); notPlain == nil {
		d, err = time.Duration(ms)*time.Millisecond, nil
		if d.Milliseconds() != ms {
			err = fmt.Errorf("%d ms are more than %d", ms, math.MaxInt64/int64(time.Millisecond))
		}
	}
	if err != nil {
		return 0, fmt.Errorf("%q is not a duration: %w; a plain number is milliseconds", text, err)
	}
	if d < 0 {
		return 0, fmt.Errorf("%q is negative: time cannot go backwards", text)
	}
	return d, nil
}

// Or returns the duration, or a default for nil.
func (d *Duration) Or(absent time.Duration) time.Duration {
	if d == nil {
		return absent
	}
	return time.Duration(*d)
}
