package cold

// LoadEach is Load for several short queues, without reading ahead. done gets one queue offset for each read.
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
