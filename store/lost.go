package store

import (
	"slices"

	"github.com/wheelmq/wheelmq/internal/disk/carried"
	"github.com/wheelmq/wheelmq/store/region"
)

// LostFiles names the files and directories that Open has found damaged, and could not rebuild in full.
func (s *Store) LostFiles() []string {
	if s.rulesNow().Lost {
		return append([]string{RetentionFile}, s.lost...)
	}
	return s.lost
}

// noteLostCarried compares the carried files with the last checkpoint. After a crash, retention may have been ahead of
// the checkpoint, so only readers and the scrub find the loss of a single file.
func (s *Store) noteLostCarried() {
	if _, bytes := s.Carried(); bytes < s.meta.CarriedBytes && (s.wasClosed() || s.lacksCarriedDir()) {
		s.lost = append(s.lost, carried.Dir)
	}
}

// lacksCarriedDir reports a loss that retention cannot cause.
func (s *Store) lacksCarriedDir() bool {
	entries, err := s.fs.List(".")
	return err == nil && !slices.ContainsFunc(entries, func(e region.Entry) bool { return e.Name == carried.Dir })
}

// RestoreRules sets the times of topics, in ms, after the loss of RetentionFile. Errors are as for SetReserve.
func (s *Store) RestoreRules(times map[string]int64) error {
	return s.editRules(func(r *savedRules) {
		for topic, ms := range times {
			rule := r.of(topic)
			rule.ReserveMs = ms
			r.Topics[topic] = rule
		}
		r.Lost = false
		s.rules.unsaved = true
	})
}

func (s *Store) inDoubt() bool { return s.opts.InDoubt != nil && s.opts.InDoubt() }
