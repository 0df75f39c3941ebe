package bulk

import "github.com/wheelmq/wheelmq/message"

// MarkMoved marks the dead letters at these log offsets, which another broker group has taken over, and saves the marks.
func (s *Service) MarkMoved(offsets []int64) error {
	var v message.View
	s.mu.Lock()
	for _, offset := range offsets {
		// A dead letter that cannot be read cannot be sent again either.
		_ = s.opts.Store.With(offset, 0, &v, func() { s.markResent(&v) })
	}
	s.mu.Unlock()
	return s.save()
}

// Save makes the marks of dead letters and parked messages durable.
func (s *Service) Save() error { return s.save() }
