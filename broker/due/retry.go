package due

import (
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/remoting"
)

const (
	firstBackoffMs = 100
	maxBackoffMs   = 10_000
)

// Permanent reports whether a refused copy would be refused again. The caller parks such a message.
func Permanent(err error) bool { return rpc.Code(err) == remoting.MessageIllegal }

// Backoff returns the pause in ms after consecutive failures: 100 at first, doubling up to 10,000.
func Backoff(failures int) int64 {
	return min(int64(firstBackoffMs)<<min(max(failures, 1)-1, 10), maxBackoffMs)
}

// Retry is the backoff state of one operation. The zero value has no failures. It is not safe for concurrent use.
type Retry struct {
	Failures int    // consecutive
	At       int64  // earliest time of the next attempt, ms
	Reason   string // the last error
}

// Fail records a failure and returns the time of the next attempt.
func (r *Retry) Fail(now int64, err error) int64 {
	r.Failures++
	r.At, r.Reason = now+Backoff(r.Failures), err.Error()
	return r.At
}

// Reset records a success.
func (r *Retry) Reset() { *r = Retry{} }

// Blocked returns the last error after more than tolerated consecutive failures, and "" before.
func (r *Retry) Blocked(tolerated int) string {
	if r.Failures > tolerated {
		return r.Reason
	}
	return ""
}
