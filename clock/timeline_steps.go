package clock

import (
	"slices"
	"time"

	"github.com/sirupsen/logrus"
)

const (
	// smallestStep separates a step of the wall clock from drift. It bounds the error of WallOffsetMillis.
	smallestStep = int64(100 * time.Millisecond)
	// maxSteps bounds the history. A laptop that sleeps adds a few steps a day.
	maxSteps = 256
)

// step is a step of the wall clock.
type step struct {
	At int64 `json:"at"` // on the message clock, ns
	By int64 `json:"by"` // ns
}

func isStep(ns int64) bool { return ns > smallestStep || ns < -smallestStep }

// addStep moves the wall offset. l.mu is held.
func (l *Timeline) addStep(s step) {
	l.steps = append(l.steps[max(0, len(l.steps)-maxSteps+1):], s)
	l.wallOffset.Add(s.By)
}

func (l *Timeline) logStep(s step) {
	l.opts.Log.WithFields(logrus.Fields{
		"wall":   time.Unix(0, s.At+l.wallOffset.Load()).UTC().Format(time.RFC3339Nano),
		"stepMs": s.By / int64(time.Millisecond),
	}).Warn("the wall clock was stepped; delays keep their length, and clients see the new time")
}

// steppedMillis returns the sum of the steps. It does not wait for the watcher to notice one, because the requests
// that piled up during a pause arrive first.
func (l *Timeline) steppedMillis() int64 {
	if isStep(int64(l.WallOffset()) - l.wallOffset.Load()) {
		l.adjust()
	}
	offset := l.wallOffset.Load()
	if !isStep(offset) {
		return 0 // a replica's clock is never exactly its master's
	}
	return offset / int64(time.Millisecond)
}

// fromWall undoes the steps, newest first, until the wall time lies between two of them.
func (l *Timeline) fromWall(wallMillis int64) int64 {
	const ms = int64(time.Millisecond)
	at := wallMillis - l.steppedMillis()
	until := l.NowMillis()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range slices.Backward(l.steps) {
		ahead := at > until+smallestStep/ms
		if at >= s.At/ms && !ahead {
			break
		}
		at += s.By / ms
		until = s.At / ms
	}
	return min(at, until)
}
