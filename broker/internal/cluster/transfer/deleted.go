package transfer

import (
	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
)

// DeleteTopic has the loop forget the target and the streams of deleted dead letters.
func (s *Service) DeleteTopic(name string) {
	if topicname.IsDeadLetter(name) {
		s.loop.Wake()
	}
}

// dropDeleted removes the rows of deleted dead-letter topics from a table, and from the JSON member that holds the table
// in the log. All rows go in one patch, because a patch costs the whole value while an older release follows.
func dropDeleted[R any](s *Service, value logstate.Name, member string, table map[string]R) error {
	removed := make(logstate.Rows)
	for key := range table {
		if name := deadLetterTopic(key); name != "" && s.opts.Topics.GetString(name) == nil {
			removed[key] = nil
		}
	}
	if len(removed) == 0 {
		return nil
	}
	if err := s.opts.State.Patch(value, logstate.Rows{member: removed}); err != nil {
		return err
	}
	for key := range removed {
		delete(table, key)
	}
	return nil
}
