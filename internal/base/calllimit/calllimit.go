// Package calllimit bounds how long a server searches, or waits for another, for a client. The limits are short, so that the
// client gets a reason before it gives up. A test that has no silent server raises them, because its machine may stall.
package calllimit

import (
	"context"
	"sync/atomic"
	"time"
)

var floor atomic.Int64

// Raise makes Of return at least d in this process. Only tests call it, before they start a server.
func Raise(d time.Duration) { floor.Store(int64(d)) }

// Of returns the limit that applies in place of d.
func Of(d time.Duration) time.Duration { return max(d, time.Duration(floor.Load())) }

// Context ends after Of(d).
func Context(parent context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(parent, Of(d))
}
