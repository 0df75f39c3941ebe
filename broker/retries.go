package broker

import (
	"github.com/wheelmq/wheelmq/broker/assignment"
	"github.com/wheelmq/wheelmq/broker/internal/consume/retries"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/broker/processor"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

func (b *Broker) assembleRetries() error {
	o := b.opts
	b.retries = retries.New(retries.Options{
		Store: b.store, Appender: b.appender, Park: b.park, Topics: b.topics, Groups: b.groups, Offsets: b.offsets, Pops: b.pops,
		Subscribes: b.subscribed, InPopMode: b.inPopMode, HoldsPop: b.holdsPop,
		RetryV2: b.flag(func(c *config.Config) bool { return c.EnableRetryTopicV2 }),
		Standby: b.Standby, WireClock: o.WireClock, Differences: o.Differences, Log: o.Log.WithField("part", "retries"),
	})
	b.add(service{
		name: "retries", start: b.retries.Start, close: b.retries.Close,
		hears: message.PrefixRetry, arrived: func(a store.Arrival) { b.retries.Arrived(a.Topic) },
	})
	return nil
}

func (b *Broker) inPopMode(group, topicName string) bool {
	return b.modes.Get(topicName, group).Mode == assignment.ModePop
}

// holdsPop reports whether a pop of a group waits for any queue of a topic.
func (b *Broker) holdsPop(group, topicName string) bool {
	config := b.topics.GetString(topicName)
	for id := int32(longpoll.AnyQueue); config != nil && id < config.ReadQueueNums; id++ {
		if b.polls.HeldPops(topicName, group, id) > 0 {
			return true
		}
	}
	return false
}

// retriesOf lists the groups whose retry topics are deleted with a topic (clearRetryTopicWhenDeleteTopic).
type retriesOf struct{ b *Broker }

// Groups returns the groups that may have a pop retry topic for a topic.
func (r retriesOf) Groups(topic string) []string {
	if !r.b.live.Get().ClearRetryTopicWhenDeleteTopic {
		return nil
	}
	return r.b.retries.Groups(topic)
}

// retriesDeleter returns the function that deletes the retry topics of a deleted group.
func (b *Broker) retriesDeleter(topics *processor.TopicAdmin) func(group string) error {
	return func(group string) error { return b.retries.DeleteGroup(group, topics.Remove) }
}
