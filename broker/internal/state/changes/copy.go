package changes

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
)

// A tableCopy holds a master's rows by kind, with at least the changes below a log offset.
type tableCopy struct {
	LogOffset int64           `json:"logOffset"`
	Kinds     map[string]rows `json:"kinds"`
}

// Logs reports whether slaves or a backup get the changes from the log.
func (s *Service) Logs() bool { return s.opts.BackedUp || !s.opts.Alone() }

// Version changes when slaves need another copy.
func (s *Service) Version() int64 { return s.unlogged.Load() }

// Recopy makes the slaves copy the tables again, after a change that is not in the log.
func (s *Service) Recopy() { s.unlogged.Add(1) }

// Gaps grows when this slave needs another copy.
func (s *Service) Gaps() int64 { return s.gaps.Load() }

// Export returns a copy of all rows.
func (s *Service) Export() (_ []byte, err error) {
	c := tableCopy{LogOffset: s.opts.Store.LogEnd(), Kinds: make(map[string]rows)}
	s.mu.Lock()
	if s.standby {
		c.LogOffset = s.applied.Load()
	}
	s.mu.Unlock()
	for name, k := range s.kinds {
		if k.all == nil {
			continue
		}
		if c.Kinds[name], err = k.all(); err != nil {
			return nil, fmt.Errorf("changes: %s: %w", name, err)
		}
	}
	return json.Marshal(c)
}

// Import takes over a master's Export, except for the rows that later records have set.
func (s *Service) Import(body []byte) (err error) {
	var c tableCopy
	if err := json.Unmarshal(body, &c); err != nil {
		return fmt.Errorf("changes: %w", err)
	}
	s.applying.Lock()
	defer s.applying.Unlock()
	later := s.read(c.LogOffset, s.applied.Load())
	for name, theirs := range c.Kinds {
		k := s.kinds[name]
		if k == nil || k.all == nil {
			continue
		}
		differing, failed := k.differences(theirs)
		for _, l := range later {
			if l.Kind == name {
				delete(differing, l.Name)
			}
		}
		if len(differing) > 0 {
			failed = k.set(differing)
		}
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("changes: %s: %w", name, failed))
			continue
		}
		k.copied = c.LogOffset
	}
	s.mu.Lock()
	s.edits++
	s.mu.Unlock()
	return errors.Join(err, s.Save())
}

// ExportKind returns the rows of one kind.
func (s *Service) ExportKind(name string) ([]byte, error) {
	all, err := s.kinds[name].all()
	if err != nil {
		return nil, fmt.Errorf("changes: %s: %w", name, err)
	}
	return json.Marshal(all)
}

// ImportKind takes over a master's ExportKind while no records arrive. Later records are still applied.
func (s *Service) ImportKind(name string, body []byte) error {
	var theirs rows
	if err := json.Unmarshal(body, &theirs); err != nil {
		return fmt.Errorf("changes: %s: %w", name, err)
	}
	s.applying.Lock()
	defer s.applying.Unlock()
	s.catchUp()
	err := s.kinds[name].set(theirs)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.edited()
	return err
}

// differences returns the rows that turn the table into theirs.
func (k *kind) differences(theirs rows) (rows, error) {
	own, err := k.all()
	if err != nil {
		return nil, err
	}
	differing := make(rows)
	for name := range own {
		differing[name] = nil
	}
	maps.Copy(differing, theirs)
	maps.DeleteFunc(differing, func(name string, row json.RawMessage) bool { return bytes.Equal(row, own[name]) })
	return differing, nil
}

// Replace calls replace, which overwrites some kinds of rows with the master's rows as of logOffset or later. If this
// broker has applied a newer record of those kinds, Replace skips the call and reports false.
func (s *Service) Replace(logOffset int64, kinds []string, replace func() error) (current bool, err error) {
	s.applying.Lock()
	defer s.applying.Unlock()
	s.catchUp()
	for _, name := range kinds {
		if s.kinds[name].last > logOffset {
			return false, nil
		}
	}
	if err := replace(); err != nil {
		return true, err
	}
	for _, name := range kinds {
		s.kinds[name].copied = logOffset
	}
	return true, nil
}

// Uncover stops skipping the records that a copy of the rows has covered. Another master's log may have different records
// at those offsets.
func (s *Service) Uncover() {
	s.applying.Lock()
	defer s.applying.Unlock()
	s.catchUp()
	for _, k := range s.kinds {
		k.copied = 0
	}
}

// LastEnd returns the end of the last record that is applied, also by an earlier run, or 0.
func (s *Service) LastEnd() int64 {
	q, applied := s.queue(), s.applied.Load()
	if q == nil {
		return 0
	}
	last, ok := q.Unit(q.Search(applied) - 1)
	if !ok || len(s.read(last.CommitLogOffset, applied)) == 0 { // a record that a client has forged holds no change
		return 0
	}
	return last.CommitLogOffset + int64(last.Size)
}
