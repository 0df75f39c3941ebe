package timer

import "fmt"

// rewoundFile exists after the log was cut below the timers' saved state. They were then rebuilt from the log, which
// misses a far message that is older than the log if its file was deleted after a delivery that the cut undid.
const rewoundFile = dir + "/rewound"

// markRewound writes rewoundFile if the log was cut and no usable checkpoint c precedes the cut.
func (e *env) markRewound(c *checkpoint) error {
	if _, cut := e.store.Rewound(); !cut || c != nil || e.records.queueEnd() == 0 {
		return nil
	}
	if err := e.opts.FS.WriteFile(rewoundFile, nil); err != nil {
		return fmt.Errorf("timer: %w", err)
	}
	return nil
}

func (e *env) rewound() bool {
	_, err := e.opts.FS.ReadFile(rewoundFile)
	return err == nil
}

// NeedsSeed reports whether a cut of the log may have cost messages that only the master's timer files hold.
func (s *Service) NeedsSeed() bool { return s.store.MinCommitLogOffset() > 0 && s.rewound() }

// ClearRewound declares the timers complete, because no master can add to them.
func (s *Service) ClearRewound() error {
	if !s.rewound() {
		return nil
	}
	if err := s.opts.FS.Remove(rewoundFile); err != nil {
		return fmt.Errorf("timer: %w", err)
	}
	return nil
}
