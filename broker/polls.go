package broker

// EndPolls answers the held pulls and pops as if their time were over.
func (b *Broker) EndPolls() { b.polls.TimeOut() }
