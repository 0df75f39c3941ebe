// Package diskwait lets a test see, and prolong, every wait for a durable write. Code that syncs or replaces a file of a
// server calls Begin first.
package diskwait

import "sync/atomic"

var observer atomic.Pointer[func(path string)]

// Begin announces that the calling goroutine is about to write or sync a file or a directory.
func Begin(path string) {
	if observe := observer.Load(); observe != nil {
		(*observe)(path)
	}
}

// Observe makes Begin call observe until stop is called. A process has at most one observer.
func Observe(observe func(path string)) (stop func()) {
	observer.Store(&observe)
	return func() { observer.Store(nil) }
}
