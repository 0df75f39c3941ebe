// Package await lets tests wait for a condition.
package await

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"
)

// factorEnv multiplies every timeout of the tests and their clients: 3 suits a very slow machine, and 0.1 shows a
// failure sooner.
const factorEnv = "WHEELMQ_TIMEOUT_FACTOR"

var factor = readFactor()

func readFactor() float64 {
	text := cmp.Or(os.Getenv(factorEnv), "1")
	if f, err := strconv.ParseFloat(text, 64); err == nil && f > 0 && f <= 100 {
		return f
	}
	panic(fmt.Sprintf("%s=%q: want a number above 0 and up to 100", factorEnv, text))
}

// Scaled multiplies a timeout by WHEELMQ_TIMEOUT_FACTOR.
func Scaled(timeout time.Duration) time.Duration { return time.Duration(float64(timeout) * factor) }

// Shortest is the least that a server's delay lasts on the monotonic clock: the message clock follows a wall clock that
// is being set forward at 500 ppm.
func Shortest(delay time.Duration) time.Duration { return delay - delay/2000 }

// Request is how long a test's client waits for one answer.
var Request = Scaled(time.Minute)

// Patience is how long a test waits before it fails. It allows for a heavily loaded machine.
var Patience = Scaled(2 * time.Minute)

// The pause between two polls is a quarter of the wait so far, within these bounds. Many polls cost a whole request.
const shortest, longest = 20 * time.Microsecond, 20 * time.Millisecond

// Reporter is implemented by *testing.T and *rapid.T.
type Reporter interface {
	Helper()
	Fatalf(format string, args ...any)
}

// Until polls cond and fails the test after Patience.
func Until(t Reporter, what string, cond func() bool) {
	t.Helper()
	for began := time.Now(); !cond(); {
		waited := time.Since(began)
		if waited > Patience {
			t.Fatalf("waited %v in vain: %s", Patience, what)
		}
		time.Sleep(min(shortest+waited/4, longest))
	}
}

// Context ends after Patience.
func Context() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), Patience)
}

// Deadline returns a context that ends after Patience, or with the test.
func Deadline(t interface{ Cleanup(func()) }) context.Context {
	ctx, cancel := Context()
	t.Cleanup(cancel)
	return ctx
}

// Armed waits until the next timer of a virtual clock is armed for an instant, in ms.
func Armed(t Reporter, virtual interface{ Next() (int64, bool) }, at int64) {
	t.Helper()
	Until(t, fmt.Sprintf("a timer is armed for %d", at), func() bool {
		next, armed := virtual.Next()
		return armed && next == at
	})
}

// Receive returns the next value of a channel and fails the test after Patience.
func Receive[V any](t Reporter, what string, from <-chan V) (value V) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(Patience):
		t.Fatalf("waited %v in vain: %s", Patience, what)
	}
	return value
}

// Go starts a call that may block. The channel gets the result, even if nobody reads it.
func Go[V any](call func() V) <-chan V {
	result := make(chan V, 1)
	go func() { result <- call() }()
	return result
}

// Together runs work(0) to work(n-1) at the same time, and waits for all.
func Together(n int, work func(int)) {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { work(i) })
	}
	all.Wait()
}
