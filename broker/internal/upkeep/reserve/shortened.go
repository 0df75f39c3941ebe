package reserve

import (
	"cmp"

	"github.com/sirupsen/logrus"
)

// passed counts the messages that have left a topic's queues.
func (s *Service) passed(name string) (messages int64) {
	for _, q := range s.opts.Store.Queues(name) {
		messages += q.Min()
	}
	return messages
}

// watchShortened notes a topic whose time is about to become shorter. 0 stands for the log's retention. Caller holds mu.
func (s *Service) watchShortened(name string, oldMs, newMs int64) {
	delete(s.shortened, name)
	logMs := s.opts.LogMs()
	if cmp.Or(newMs, logMs) < cmp.Or(oldMs, logMs) && s.opts.Topics.GetString(name) != nil {
		s.shortened[name] = s.passed(name)
	}
}

// logShortened reports the first messages that a topic's shorter time has deleted. Caller holds mu.
func (s *Service) logShortened(name string) {
	before, watched := s.shortened[name]
	if messages := s.passed(name) - before; watched && messages > 0 {
		delete(s.shortened, name)
		s.opts.Log.WithFields(logrus.Fields{"topic": name, "messages": messages}).
			Warn("a shorter or removed reserve.time has deleted its first messages")
	}
}
