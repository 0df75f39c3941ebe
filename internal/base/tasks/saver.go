package tasks

import (
	"context"
	"sync"
	"sync/atomic"
)

// A Saver writes a state a while after its first change, and again after a failure. A change counts as saved only when
// a write that began after its Touch has succeeded. The owner calls Save once more after the Close of the group.
type Saver struct {
	loop    *Loop
	delayMs func() int64
	write   func() error
	report  func(error)

	saving         sync.Mutex // one write at a time
	changes, saved atomic.Int64
	failure        Failure
}

// NewSaver returns a Saver that writes by itself once it is started. report gets the first failure since a success.
func (g *Group) NewSaver(delayMs func() int64, write func() error, report func(error)) *Saver {
	s := &Saver{delayMs: delayMs, write: write, report: report}
	s.loop = g.NewLoop(s.step)
	return s
}

// Start begins to write in the background.
func (s *Saver) Start() { s.loop.Start() }

func (s *Saver) step(ctx context.Context) (pauseMs int64) {
	for s.changes.Load() != s.saved.Load() && s.loop.group.Sleep(ctx, s.delayMs()) == nil {
		_ = s.Save() // Save reports the failure
	}
	return Idle
}

// Touch notes a change. Touch neither blocks nor allocates.
func (s *Saver) Touch() {
	s.changes.Add(1)
	s.loop.Wake()
}

// Changes returns the number of changes so far.
func (s *Saver) Changes() int64 { return s.changes.Load() }

// Save writes now, if a change is not saved.
func (s *Saver) Save() error {
	s.saving.Lock()
	defer s.saving.Unlock()
	changes := s.changes.Load()
	if changes == s.saved.Load() {
		return nil
	}
	err := s.write()
	if err == nil {
		s.saved.Store(changes)
	}
	if s.failure.Note(err) {
		s.report(err)
	}
	return err
}

// Err returns the error of the last write.
func (s *Saver) Err() error { return s.failure.Err() }
