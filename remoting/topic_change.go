package remoting

import (
	"cmp"

	"github.com/wheelmq/wheelmq/message"
)

// NewTopicConfig returns the settings of an ordinary topic, which can be read and written.
func NewTopicConfig(name string, queues int32) TopicConfig {
	const readWrite = 6
	return TopicConfig{TopicName: name, ReadQueueNums: queues, WriteQueueNums: queues, Perm: readWrite, TopicFilterType: "SINGLE_TAG"}
}

// ChangeRequest returns the request that sets the topic's number of queues and its message.type, unless they are 0 and
// "". The request repeats the other settings, which the broker would otherwise reset.
func (c *TopicConfig) ChangeRequest(queues int32, messageType string) CreateTopicRequest {
	request := CreateTopicRequest{
		Topic: c.TopicName, DefaultTopic: message.TopicAutoCreate, Perm: c.Perm, Order: c.Order,
		ReadQueueNums: cmp.Or(queues, c.ReadQueueNums), WriteQueueNums: cmp.Or(queues, c.WriteQueueNums),
		TopicFilterType: c.TopicFilterType, TopicSysFlag: c.TopicSysFlag,
	}
	if messageType != "" {
		request.Attributes = "+message.type=" + messageType
	}
	return request
}
