package pop

// Head is the first unacknowledged message of an ordered pop.
type Head struct {
	Offset   int64
	ConnID   uint64 // as in Pop; 0 after a restart
	ClientID string // as in Pop
	Skipped  bool   // an earlier message of the same pop was skipped
}

// Head reports false without an ordered pop, or if its messages have been visible again for graceMs.
func (s *Service) Head(k Key, graceMs int64) (_ Head, ok bool) {
	w := s.find(k)
	if w == nil {
		return Head{}, false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.block == nil || w.block.until()+graceMs < s.opts.Clock.NowMillis() {
		return Head{}, false
	}
	return Head{w.block.next(), w.block.connID, w.block.clientID, w.block.skipped}, true
}

// Skip acknowledges a popped message in the consumer's place. It reports false if the message waits for no acknowledgement.
func (s *Service) Skip(k Key, offset int64) (skipped bool, err error) {
	popTime, ok := s.PopTime(k, offset)
	w := s.find(k)
	if !ok || w == nil {
		return false, nil
	}
	if acked, _, err := w.ack(popTime, []int64{offset}); acked == 0 {
		return false, err
	}
	w.mu.Lock()
	if w.block != nil && w.block.popTime == popTime {
		w.block.skipped = true
	}
	w.mu.Unlock()
	return true, s.Save()
}
