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
// GET_COLD_DATA_FLOW_CTR_INFO (2003), REMOVE_COLD_DATA_FLOW_CTR_CONFIG (2002) and GET_BROKER_LITE_INFO (200074).
// Requests that enable them are in Refused.
type DisabledFeatures struct {
	Queues  queueTopics
	Offsets offsetRows
}

// Routes returns the request codes and their handlers.
func (d *DisabledFeatures) Routes() []remoting.Route {
	const test = "broker/processor/disabled_test.go"
	return []remoting.Route{
		{
			Code: 2002, Name: "REMOVE_COLD_DATA_FLOW_CTR_CONFIG", Does: remoting.Reads, Class: remoting.Admin,
			Since: "5.1", Test: test, Status: remoting.Partial,
			Note: "there are no limits to remove", Handler: func(*remoting.Exchange) error { return nil },
		},
		{
			Code: 2003, Name: "GET_COLD_DATA_FLOW_CTR_INFO", Does: remoting.Reads, Class: remoting.Admin,
			Since: "5.1", Test: test, Status: remoting.Partial,
			Note: "as with coldDataFlowControlEnable=false: reads are not throttled", Handler: d.coldData,
		},
		{
			Code: 200074, Name: "GET_BROKER_LITE_INFO", Does: remoting.Reads, Class: remoting.Admin,
			Since: "5.5", Test: test, Status: remoting.Partial,
			Note: "always empty: lite topics are not supported", Handler: d.lite,
		},
	}
}

// coldData returns RocketMQ's default thresholds, which have no effect.
func (d *DisabledFeatures) coldData(ex *remoting.Exchange) error {
	ex.Reply.Body = []byte(`{"runtimeTable":{},"configTable":{},"cgColdReadThreshold":3145728,"globalColdReadThreshold":104857600,"globalAcc":0}`)
	return nil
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
