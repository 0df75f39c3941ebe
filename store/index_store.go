package store

// openIndex recovers the index. The log must be recovered first.
func (s *Store) openIndex() error {
	s.indexFullUntil = s.checkpointField(16)
	s.index = newIndex(s.commitLog, s.fs, &s.opts, s.DiskFull)
	if err := s.index.recover(indexRecovery{
		mark: s.meta.Index, clean: s.wasClosed(), fullUntil: s.indexFullUntil, logEnd: s.commitLog.end.Load(),
	}); err != nil {
		return err
	}
	return s.index.deleteBelow(s.commitLog.min())
}

// startIndex starts the builder.
func (s *Store) startIndex() {
	if s.opts.MessageIndexDisabled {
		return
	}
	s.index.setAlive(true)
	s.run(func() { s.index.run(s.published.Load, s.stop) })
	s.index.request(s.published.Load())
}

// finishIndex catches up at shutdown. A large lag is left to the next start.
func (s *Store) finishIndex() {
	if !s.opts.MessageIndexDisabled && s.indexBehind() <= indexFarBehind {
		s.index.build(s.published.Load, nil)
		s.index.setAlive(false)
	}
}

// syncIndex syncs the index and keeps its mark for the next checkpoint. A failure does not affect the log. Caller
// holds flushMu.
func (s *Store) syncIndex() {
	if mark, fullUntil, ok := s.index.sync(); ok {
		s.meta.Index, s.indexFullUntil = &mark, fullUntil
	}
}

// indexBehind returns the unindexed bytes of the log.
func (s *Store) indexBehind() int64 {
	return max(0, s.published.Load()-max(s.index.built.Load(), s.commitLog.min()))
}

// DiskFull reports whether the remaining space is kept for the broker's own records, so that no index may take it.
func (s *Store) DiskFull() bool { return s.full.Load() != nil }
