package main

import (
	"time"

	"github.com/wheelmq/wheelmq/internal/duration"
)

// durationFlag is a duration flag that also accepts days.
type durationFlag time.Duration

func (d *durationFlag) Type() string { return "duration" }

func (d *durationFlag) String() string {
	if *d == 0 {
		return "0" // the help omits this default
	}
	return time.Duration(*d).String()
}

func (d *durationFlag) Set(text string) error {
	parsed, err := duration.Parse(text)
	*d = durationFlag(parsed)
	return err
}

// withoutDays converts days to hours for the HTTP API. It leaves other text for the server to check.
func withoutDays(text string) string {
	if d, err := duration.Parse(text); err == nil {
		return d.String()
	}
	return text
}
