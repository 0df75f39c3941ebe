package schedule

// Pinned returns the log offset of the first pending record, if any.
func (s *Service) Pinned() (commitLogOffset int64, pending bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pinned()
}

// Prefetch reads ahead in the first units of a level, on a run that no loop serves. While it reads, it calls meanwhile with a
// function that reports a miss of the first record. It returns the unit at which the next read would begin.
func (s *Service) Prefetch(delayLevel int32, units, now int64, meanwhile func(miss func())) (next int64) {
	p := &prefetcher{s: s, loop: s.prefetcher.loop}
	l, r := &level{queueID: delayLevel - 1}, &run{end: units}
	done := make(chan struct{})
	go func() {
		defer close(done)
		p.readBatch(l, r, now)
	}()
	meanwhile(func() { p.await(l, r, now) })
	<-done
	return r.checked
}
