package longpoll

// PopQueues counts the remembered pairs of group and topic.
func (s *Service) PopQueues() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.popQueues)
}
