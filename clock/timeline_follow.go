package clock

import "time"

// noticedShift is the correction from which Follow logs and saves the clock.
const noticedShift = 100 * time.Millisecond

// NowNanos returns the message clock in Unix ns, for a replica's Follow.
func (l *Timeline) NowNanos() int64 { return l.nanos() }

// Follow aligns a replica's clock with its master's, on which the due times in the log are measured. read asks the
// master for its time. The clock moves, in either direction, only if the answer lies outside the time that the call
// took, and then to the earliest possible time: a slow answer makes no message early.
func (l *Timeline) Follow(read func() (nanos int64, err error)) error {
	before := l.nanos()
	master, err := read()
	if after := l.nanos(); err == nil && (master < before || master > after) {
		l.shift(time.Duration(master - after))
	}
	return err
}

// FollowWall is Follow for a master that has only a wall clock.
func (l *Timeline) FollowWall() {
	if offset := l.WallOffset(); offset.Abs() >= noticedShift {
		l.shift(offset)
	}
}

func (l *Timeline) shift(by time.Duration) {
	l.mu.Lock()
	mono := l.src.mono()
	l.anchor.Store(&anchor{mono: mono, store: l.anchor.Load().at(mono) + int64(by)})
	l.wallOffset.Add(-int64(by))
	for i := range l.steps {
		l.steps[i].At += int64(by)
	}
	for t := range l.timers {
		t.sleep()
	}
	l.mu.Unlock()
	if by.Abs() >= noticedShift {
		l.opts.Log.WithField("stepMs", by.Milliseconds()).Warn("the message clock was set to the master's")
		l.keep()
	}
}
