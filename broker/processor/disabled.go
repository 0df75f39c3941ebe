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

// DisabledFeatures answers GET_BROKER_LITE_INFO (200074) as a broker without lite topics.
//
// Deprecated: use LiteAdmin.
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
			Note: "always empty", Handler: d.lite,
		},
	}
}

func (d *DisabledFeatures) lite(ex *remoting.Exchange) error {
	return encodeBody(ex, &remoting.BrokerLiteInfo{
		CQTableSize: len(d.Queues.QueueTopics()), OffsetTableSize: d.Offsets.Rows(), StoreType: "default",
		GroupMeta: map[string][]string{}, TopicMeta: map[string]int64{},
	})
}
