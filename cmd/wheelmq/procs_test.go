package main

import (
	"runtime"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

// With no P to spare, a delayed message is up to 10 ms late while the loops wait.
func TestEventLoops_LeavesPsForTimers(t *testing.T) {
	before := runtime.GOMAXPROCS(0)
	defer runtime.GOMAXPROCS(before)
	t.Setenv("GOMAXPROCS", "")
	assert.Equal(t, eventLoops(), before, "event loops")
	assert.Equal(t, runtime.GOMAXPROCS(0), before+spareProcs, "Ps")
	t.Setenv("GOMAXPROCS", "7")
	runtime.GOMAXPROCS(7)
	assert.Equal(t, eventLoops(), 7, "GOMAXPROCS=7")
	assert.Equal(t, runtime.GOMAXPROCS(0), 7, "GOMAXPROCS=7")
}
