package timer

import (
	"context"

	"github.com/wheelmq/wheelmq/message"
)

// MoveTo is Reschedule for a request that was held up until its time had passed.
func (s *Service) MoveTo(ctx context.Context, id ID, atMs int64) (ID, error) {
	return s.changes.change(ctx, id, &message.Due{Ms: atMs, Wall: hasWallClock(s.clock)})
}

// BeginChange starts the search for an unloaded message. The returned function finishes it and returns nil if the
// message is still pending.
func (s *Service) BeginChange(id ID) (goOn func() error) {
	c := &s.changes
	c.state.mu.Lock()
	defer c.state.mu.Unlock()
	f, stored, err := c.locateNow(id)
	if err != nil || !stored {
		return func() error { return err }
	}
	scan := c.scans.search(f.timeline, id)
	return func() error {
		scan.read()
		c.state.mu.Lock()
		defer c.state.mu.Unlock()
		_, stored, err := c.locateNow(id)
		if scan.end(); err == nil && stored {
			_, err = scan.found()
		}
		return err
	}
}

// PagesOf makes the pages of a Listing small.
func (l *Listing) PagesOf(messages int) *Listing {
	l.limit = messages
	return l
}

// SiftInSteps makes SiftKeys hold and read few keys.
func (s *Service) SiftInSteps(hold, read int) { s.names.siftLimits = siftLimits{hold, read} }
