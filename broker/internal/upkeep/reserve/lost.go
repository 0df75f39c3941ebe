package reserve

import "github.com/wheelmq/wheelmq/broker/topic"

// RebuildRules makes the rules anew from the attributes, after the store has lost the file of rules. A reserve.time
// shorter than the log's retention stays dormant: the value may never have been in force, and would now delete messages.
func (s *Service) RebuildRules() {
	times := make(map[string]int64)
	for name, config := range s.opts.Topics.Rows() {
		if ms := topic.ReserveTime(config).Milliseconds(); ms >= s.opts.LogMs() {
			times[name] = ms
		}
	}
	s.logUnsaved(s.opts.Store.RestoreRules(times))
}

// DistrustTopics lets each rule win over a shorter attribute, because the table of topics may lack its last change.
func (s *Service) DistrustTopics() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.staleTopics = true
	if !s.standby {
		s.alignOnce()
	}
}
