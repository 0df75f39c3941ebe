package broker

import "github.com/wheelmq/wheelmq/broker/topic"

// EndPolls answers the held pulls and pops as if their time were over.
func (b *Broker) EndPolls() { b.polls.TimeOut() }

// wakePops lets held pops see a queue that has become readable. It may already have messages, so no arrival would wake them.
func (b *Broker) wakePops(changed []*topic.Config, _ []string) {
	for _, config := range changed {
		b.polls.WakeTopic(config.TopicName)
	}
}

// wakeRedirected resumes the pulls that have been held since before their topic was recreated. They wait for their old offsets,
// so the new topic's first messages would not wake them. At the deletion they could only get an error, after which clients pause.
func (b *Broker) wakeRedirected(changed []*topic.Config, _ []string) {
	if !b.offsets.Resetting() {
		return
	}
	for _, config := range changed {
		for queueID := range config.ReadQueueNums {
			for _, held := range b.polls.Held(config.TopicName, queueID) {
				if b.offsets.ResetPending(held.Group, config.TopicName, queueID) {
					b.polls.Nudge(config.TopicName, queueID, held.Group)
				}
			}
		}
	}
}
