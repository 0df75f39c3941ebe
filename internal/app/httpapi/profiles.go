package httpapi

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"runtime/pprof" // net/http/pprof would register its routes on the http.DefaultServeMux of an embedding program
	"sync"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

const (
	maxProfileSeconds = 300
	// mutexFraction samples one in so many waits for a mutex. The runtime scales the profile accordingly.
	mutexFraction = 5
)

var profileRoutes = []route{
	handle(recorded(recordCPU), profileRow("cpu", "record a CPU profile", "?seconds=1")),
	handle(recorded(recordMutexes), profileRow("mutex", "record a mutex contention profile", "?seconds=1")),
	handle(current("heap"), profileRow("heap", "get a heap profile", "")),
	handle(current("goroutine"), profileRow("goroutine", "get a goroutine profile", "")),
}

func profileRow(name, about, example string) row {
	return row{Route: "GET profiles/" + name, About: about + " for go tool pprof", Example: example, Covers: operations.NoBroker}
}

type recordingInput struct {
	Seconds int64 `param:"seconds" default:"30"`
}

// recorded serves a profile that is sampled only while its request waits.
func recorded(record func(to io.Writer, wait func()) error) func(*routed, recordingInput) (any, error) {
	return func(r *routed, in recordingInput) (any, error) {
		if in.Seconds < 1 || in.Seconds > maxProfileSeconds {
			return nil, invalid("seconds=%d: expected 1 to %d", in.Seconds, maxProfileSeconds)
		}
		// A client that leaves or a server that stops ends the recording early.
		wait := func() { tasks.Wait(r.Context(), r.wireClock, r.wireClock.NowMillis()+in.Seconds*1000, nil) }
		return r.profile(func(to io.Writer) error { return record(to, wait) })
	}
}

// current serves a profile that the runtime always has.
func current(name string) func(*routed, none) (any, error) {
	return func(r *routed, _ none) (any, error) {
		return r.profile(func(to io.Writer) error { return pprof.Lookup(name).WriteTo(to, 0) })
	}
}

// profile buffers a profile, so that a slow client cannot prolong the sampling.
func (r *routed) profile(write func(io.Writer) error) (any, error) {
	r.log.WithFields(logrus.Fields{"path": r.URL.Path, "user": r.view.Caller.Name}).Info("a profile was requested")
	var profile bytes.Buffer
	if err := write(&profile); err != nil {
		return nil, err
	}
	return document(http.StatusOK, "application/octet-stream", profile.Bytes()), nil
}

func recordCPU(to io.Writer, wait func()) error {
	if err := pprof.StartCPUProfile(to); err != nil {
		return fmt.Errorf("%w: another request or --cpu-profile is recording: %w", control.ErrRefused, err)
	}
	defer pprof.StopCPUProfile()
	wait()
	return nil
}

// samplingMutexes belongs to the process, as the sampling rate does.
var samplingMutexes sync.Mutex

func recordMutexes(to io.Writer, wait func()) error {
	if !samplingMutexes.TryLock() {
		return fmt.Errorf("%w: another request is recording a mutex profile", control.ErrRefused)
	}
	defer samplingMutexes.Unlock()
	before := runtime.SetMutexProfileFraction(mutexFraction) // an embedding program may have its own rate
	defer runtime.SetMutexProfileFraction(before)
	wait()
	return pprof.Lookup("mutex").WriteTo(to, 0)
}
