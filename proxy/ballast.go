package proxy

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	ballastSize = 16 << 20
	// A proxy is busy while it serves busyCalls within busyPeriod.
	busyCalls  = 2048
	busyPeriod = 2 * time.Second
)

// ballast spaces out garbage collections while the proxy is busy. grpc-go allocates for every call and the live
// heap is a few MiB, so the collector would run dozens of times a second. Unlike GOGC, a ballast leaves idle servers
// and the settings of an embedding program alone.
type ballast struct {
	calls atomic.Int64

	mu     sync.Mutex // guards what follows
	weight []byte
	period *time.Timer
}

// count counts a call.
func (b *ballast) count() {
	if b.calls.Add(1)%busyCalls != 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.period == nil {
		b.period = time.AfterFunc(busyPeriod, b.drop)
	} else if busy := b.period.Reset(busyPeriod); busy && b.weight == nil {
		b.weight = make([]byte, ballastSize)
	}
}

func (b *ballast) drop() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.weight = nil
}
