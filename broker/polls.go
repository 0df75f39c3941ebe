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
