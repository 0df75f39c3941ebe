package replica

import (
	"sync/atomic"
	"time"
)

// A lease is the time during which the controller elects nobody else. It counts from before the question, on the
// monotonic clock, and is shorter than the controller's patience.
type lease struct{ now atomic.Pointer[grant] }

type grant struct {
	epoch int32
	until time.Time
}

// ask must precede the question to the controller. The result records a positive answer, unless drop came in between.
func (l *lease) ask(length time.Duration) (granted func(epoch int32)) {
	before, until := l.now.Load(), time.Now().Add(length)
	return func(epoch int32) { l.now.CompareAndSwap(before, &grant{epoch, until}) }
}

func (l *lease) drop() { l.now.Store(new(grant)) }

func (l *lease) holds(epoch int32) bool {
	g := l.now.Load()
	return g != nil && g.epoch == epoch && time.Until(g.until) > 0
}
