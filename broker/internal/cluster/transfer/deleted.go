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

// dropDeleted removes the rows of deleted dead-letter topics from a table, which is a member of a value in the log.
func dropDeleted[R any](s *Service, value logstate.Name, member string, table map[string]R) error {
	for key := range table {
		name := deadLetterTopic(key)
		if name == "" || s.opts.Topics.GetString(name) != nil {
			continue
		}
		if err := s.opts.State.Patch(value, logstate.Rows{member: logstate.Rows{key: nil}}); err != nil {
			return err
		}
		delete(table, key)
	}
	return nil
}
