package cold

// LoadEach has a worker load up to msgs messages of each of some short queues, for which nothing is read ahead. It
// then calls done with the queue offsets below which they are loaded. It returns false if no worker can.
func (s *Service) LoadEach(reads []Read, msgs int32, done func(below []int64)) bool {
	below := make([]int64, len(reads))
	for i, read := range reads {
		below[i] = read.Offset + 1
	}
	return s.request(func() {
		for i, read := range reads {
			below[i], _ = s.load(read, int64(min(max(msgs, 1), requestMsgs)), requestBytes/int64(len(reads)))
		}
	}, func() { done(below) })
}
