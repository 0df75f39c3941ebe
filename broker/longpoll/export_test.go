package longpoll

// These limits are exported for tests.
const (
	MaxUnmatched = maxUnmatched
	MaxImmediate = maxImmediate
)

// Entries counts the queues and pop queues of the fullest shard.
func (s *Service) Entries() (most int) {
	s.eachShard(func(sh *shard) { most = max(most, len(sh.queues)+len(sh.popQueues)) })
	return most
}
