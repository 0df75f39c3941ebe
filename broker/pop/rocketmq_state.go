package pop

// Inherit holds a message that RocketMQ's RocksDB lists as popped, as if its revive topic had a checkpoint for it.
// Times are in ms.
func (s *Service) Inherit(k Key, offset, popTime, invisible int64) error {
	return s.importer.hold(&checkpoint{
		Group: k.Group, Topic: k.Topic, QueueID: k.QueueID, Start: offset, N: 1, PopTime: popTime, Invisible: invisible,
	})
}
