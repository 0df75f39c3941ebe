// Package priority lets the reads of due messages go before other reads of old data. A disk serves requests in arrival order,
// and cloud volumes ignore I/O priorities, so the other readers must hold back their requests.
package priority

import (
	"runtime/debug"
	"sync"

	"github.com/wheelmq/wheelmq/clock"
)

// MaxYieldMs bounds one wait, so that other readers slow down but never stop while due messages saturate the disk.
const MaxYieldMs = 1000

// Gate counts the readers of due messages. It is safe for concurrent use.
type Gate struct {
	clock clock.Clock
	stop  <-chan struct{}

	mu      sync.Mutex
	readers int
	idle    chan struct{} // closed when readers returns to 0
}

// NewGate returns a Gate without readers. Closing stop ends all waits.
func NewGate(c clock.Clock, stop <-chan struct{}) *Gate { return &Gate{clock: c, stop: stop} }

// Enter announces reads of due messages. Leave must follow.
func (g *Gate) Enter() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.readers++
	if g.readers == 1 {
		g.idle = make(chan struct{})
	}
}

// Leave ends the reads that Enter announced.
func (g *Gate) Leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.readers--
	if g.readers == 0 {
		close(g.idle)
		g.idle = nil
	}
}

// Yield waits until no due messages are being read, or for MaxYieldMs.
func (g *Gate) Yield() {
	g.mu.Lock()
	idle := g.idle
	g.mu.Unlock()
	if idle == nil {
		return
	}
	limit := g.clock.NewTimer()
	defer limit.Disarm()
	limit.Arm(g.clock.NowMillis() + MaxYieldMs)
	select {
	case <-idle:
	case <-limit.C():
	case <-g.stop:
	}
}

// SlowDisk is the reason that health checks give for due messages that are late because their records are still being read.
const SlowDisk = "the disk cannot read them fast enough"

// NoRoomToStage is the reason that health checks give before that, if the disk is too full for copies in the order of the due times.
const NoRoomToStage = "timer messages have left the page cache and may be late, because the disk has no room to stage them"

// AheadLimit returns how many bytes of due messages a service may read before it needs them, given the size of the memory. Copies
// on the heap must also leave room below Go's memory limit.
func AheadLimit(cacheBytes int64) int64 {
	return max(min(cacheBytes/4, debug.SetMemoryLimit(-1)/2, 1<<30), 16<<20)
}
