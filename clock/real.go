package clock

import "time"

// wallNow reads the wall clock. The binary of test/chaos replaces it to step the clock of one process.
var wallNow = time.Now

// Real is the machine's clock.
type Real struct{}

// NowMillis implements Clock.
func (Real) NowMillis() int64 { return wallNow().UnixMilli() }

func (Real) ceilMillis() int64 {
	return wallNow().Add(time.Millisecond - time.Nanosecond).UnixMilli()
}

// NewTimer implements Clock.
func (Real) NewTimer() Timer {
	t := &realTimer{c: make(chan struct{}, 1)}
	t.timer = time.AfterFunc(time.Hour, t.fire)
	t.timer.Stop()
	return t
}

// realTimer counts the runtime's monotonic time from the moment it was armed. When
// the wall clock is stepped back meanwhile it fires before the wall reads the awaited
// instant: a scheduler compares NowMillis with what it waits for and arms again.
type realTimer struct {
	c     chan struct{}
	timer *time.Timer
}

func (t *realTimer) C() <-chan struct{} { return t.c }

func (t *realTimer) fire() {
	select {
	case t.c <- struct{}{}:
	default:
	}
}

func (t *realTimer) Arm(atMillis int64) {
	t.Disarm()
	wait := time.UnixMilli(atMillis).Sub(wallNow())
	if wait <= 0 {
		t.fire()
		return
	}
	t.timer.Reset(wait)
}

func (t *realTimer) Disarm() {
	t.timer.Stop()
	select {
	case <-t.c:
	default:
	}
}
