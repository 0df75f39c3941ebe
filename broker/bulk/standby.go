package bulk

import (
	"encoding/json"
	"fmt"
	"slices"
)

var errStandby = fmt.Errorf("%w: this broker is a replica; its master runs the jobs", ErrState)

// Version returns a number that changes with the result of Export.
func (s *Service) Version() int64 { return s.version.Load() }

// Export returns the jobs and marks for a replica's Import.
func (s *Service) Export() ([]byte, error) { return json.Marshal(s.snapshot()) }

// Import takes over the master's jobs and marks. The store must have published the master's log as of then.
func (s *Service) Import(body []byte) error {
	var t table
	if err := json.Unmarshal(body, &t); err != nil {
		return fmt.Errorf("bulk: %w", err)
	}
	if t.Resent == nil || slices.Contains(t.Jobs, nil) {
		return fmt.Errorf("bulk: the master's jobs are incomplete: %.100q", body)
	}
	s.commands.Lock()
	defer s.commands.Unlock()
	unused := t.LastID+s.table.LastID == 0 && len(t.Resent) == 0
	if !s.standby || unused {
		return nil
	}
	// After a power cut the file must not be ahead of the log.
	if err := s.opts.Store.Flush(); err != nil {
		return fmt.Errorf("bulk: %w", err)
	}
	err := s.opts.Config.Save(tableFile, &t)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.table = t
	return err
}

// Promote reads what the master's jobs did after the last Import, and continues them.
func (s *Service) Promote() error {
	s.commands.Lock()
	defer s.commands.Unlock()
	if !s.standby {
		return nil
	}
	s.mu.Lock()
	err := s.search(nil)
	s.mu.Unlock()
	if err != nil {
		return err
	}
	s.standby = false
	s.resume()
	return nil
}
