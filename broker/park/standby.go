package park

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

var errStandby = errors.New("park: this broker is a replica; its master handles the parked messages")

// Export returns the list of handled messages for a replica's Import.
func (s *Service) Export() ([]byte, error) {
	var table handled
	if q := s.queue(); q != nil {
		table.Carrying = q.Max() // a later Carry puts its copies here
	}
	s.mu.Lock()
	table.Carrying = cmp.Or(s.handled.Carrying, table.Carrying)
	table.add(slices.Concat(s.handled.Offsets, s.moved.Offsets), 0)
	s.mu.Unlock()
	return json.Marshal(table)
}

// Import takes over the master's list. The store must have published the master's log as of then.
func (s *Service) Import(body []byte) error {
	var table handled
	if err := json.Unmarshal(body, &table); err != nil {
		return fmt.Errorf("park: %w", err)
	}
	s.handling.Lock()
	defer s.handling.Unlock()
	s.mu.Lock()
	s.handled, s.moved = table, handled{}
	s.mu.Unlock()
	return s.save(table.Carrying)
}

// Promote ends the standby.
func (s *Service) Promote() error {
	s.handling.Lock()
	defer s.handling.Unlock()
	s.opts.Standby = false
	s.finishCarry()
	return nil
}
