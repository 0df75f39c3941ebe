package processor

import (
	"github.com/wheelmq/wheelmq/remoting"
)

type (
	queueTopics interface {
		// QueueTopics lists the topics that have queues.
		QueueTopics() []string
	}
	offsetRows interface {
		// Rows is how many groups have offsets, once for each topic.
		Rows() int
	}
)

// DisabledFeatures answers queries about features that this server lacks, as RocketMQ does when they are off:
// GET_BROKER_LITE_INFO (200074). Requests that enable them are in Refused.
type DisabledFeatures struct {
	Queues  queueTopics
	Offsets offsetRows
}

// Routes returns the request codes and their handlers.
func (d *DisabledFeatures) Routes() []remoting.Route {
	const test = "broker/processor/disabled_test.go"
	return []remoting.Route{
		{
			Code: 200074, Name: "GET_BROKER_LITE_INFO", Does: remoting.Reads, Class: remoting.Admin,
			Since: "5.5", Test: test, Status: remoting.Partial,
			Note: "always empty: lite topics are not supported", Handler: d.lite,
		},
	}
}

// liteInfo is the body of GET_BROKER_LITE_INFO.
type liteInfo struct {
	CQTableSize           int            `json:"cqTableSize"` // topics with queues
	CurrentLmqNum         int            `json:"currentLmqNum"`
	EventMapSize          int            `json:"eventMapSize"`
	GroupMeta             map[string]any `json:"groupMeta"`
	LiteSubscriptionCount int            `json:"liteSubscriptionCount"`
	MaxLmqNum             int            `json:"maxLmqNum"`
	OffsetTableSize       int            `json:"offsetTableSize"` // topics of groups
	OrderInfoCount        int            `json:"orderInfoCount"`
	StoreType             string         `json:"storeType"`
	TopicMeta             map[string]any `json:"topicMeta"`
}

func (d *DisabledFeatures) lite(ex *remoting.Exchange) error {
	return encodeBody(ex, &liteInfo{
		CQTableSize: len(d.Queues.QueueTopics()), OffsetTableSize: d.Offsets.Rows(), StoreType: "default",
		GroupMeta: map[string]any{}, TopicMeta: map[string]any{},
	})
}
