package topic

import "github.com/wheelmq/wheelmq/broker/attribute"

const queueType, ordinaryQueues, batchQueues = "queue.type", "SimpleCQ", "BatchCQ"

// attributes lists the supported topic attributes and values.
var attributes = attribute.Kinds{
	"message.type":   attribute.OneOf("UNSPECIFIED", "NORMAL", "FIFO", "DELAY", "TRANSACTION", "MIXED", "PRIORITY"),
	queueType:        {Fixed: true, Values: []string{ordinaryQueues, batchQueues}},
	"cleanup.policy": {Fixed: true, Values: []string{"DELETE"}},
	"reserve.time":   attribute.From(-1),
}
