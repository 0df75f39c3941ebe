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

// Skip acknowledges a popped message in the consumer's place. It returns nil if the message waits for no acknowledgement.
func (s *Service) Skip(k Key, offset int64) (*Skipped, error) {
	popTime, ok := s.PopTime(k, offset)
	w := s.find(k)
	if !ok || w == nil {
		return nil, nil
	}
	if acked, _, err := w.ack(popTime, []int64{offset}); acked == 0 {
		return nil, err
	}
	w.mu.Lock()
	if w.block != nil && w.block.popTime == popTime {
		w.block.skipped = true
	}
	var out writer
	w.export(out.int(0))
	w.mu.Unlock()
	return &Skipped{offset, out.b, s.opts.Offsets.ResetPending(k.Group, k.Topic, k.QueueID)}, s.Save()
}

// Skipped tells a replica of a skip. It has the whole window, because the replica may not know of the pop yet.
type Skipped struct {
	Offset    int64  `json:"offset"`
	Window    []byte `json:"window"`              // as in Export
	Resetting bool   `json:"resetting,omitempty"` // the window has yet to follow a reset
}

// Repeat carries out a skip from the log.
func (s *Service) Repeat(skip *Skipped) error {
	_, windows, err := decodeWindows(skip.Window)
	for k, state := range windows {
		if !s.standby.Load() { // a master's own window may be newer
			_, err = s.Skip(k, skip.Offset)
		} else if err = s.window(k).become(state); err == nil && !skip.Resetting {
			s.opts.Offsets.FollowReset(k.Group, k.Topic, k.QueueID)
			s.opts.Offsets.CommitPopped([]byte(k.Group), []byte(k.Topic), k.QueueID, state.cursor)
		}
	}
	return err
}
