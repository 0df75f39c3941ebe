package main

import (
	"time"

	"github.com/wheelmq/wheelmq/internal/text/duration"
)

// durationFlag is the value of every flag that takes a duration.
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

// newDuration sets the default of a duration flag and returns its value.
func newDuration(d *time.Duration, initial time.Duration) *durationFlag {
	*d = initial
	return (*durationFlag)(d)
}
