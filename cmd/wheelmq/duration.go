package main

import (
	"fmt"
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

// stepOf reads --step; "" yields 0.
func stepOf(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	step, err := duration.Parse(text)
	if err != nil {
		return 0, fmt.Errorf("--step=%s: %w", text, err)
	}
	if step <= 0 {
		return 0, fmt.Errorf("--step=%s: want a step of time, for example 1h", text)
	}
	return step, nil
}
