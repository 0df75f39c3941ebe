package convert

import (
	"strings"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/internal/model/ttl"
	"github.com/wheelmq/wheelmq/message"
)

// Properties that only proxies read or write.
const (
	propertyBornHost      = "__BORNHOST"
	propertyBornTimestamp = "BORN_TIMESTAMP"
	propertyReconsumeTime = "RECONSUME_TIME"
	propertyTraceContext  = "TRACE_CONTEXT"
	propertyDLQTopic      = "DLQ_ORIGIN_TOPIC"
	propertyDLQMessageID  = "DLQ_ORIGIN_MESSAGE_ID"
)

// Reserved reports whether a property belongs to RocketMQ 5.5.0 or to this server rather than to the user.
func Reserved(name string) bool {
	switch name {
	case "1ST_POP_TIME", "ARRIVE_TIME", "BORN_TIMESTAMP", "BUYER_ID", "CLUSTER", "CONSUME_START_TIME",
		"CORRECTION_FLAG", "CORRELATION_ID", "DELAY", "DLQ_ORIGIN_MESSAGE_ID", "DLQ_ORIGIN_TOPIC", "DUP_INFO",
		"EXTEND_UNIQ_INFO", "INNER_MULTI_QUEUE_OFFSET", "INSTANCE_ID", "KEYS", "MAX_OFFSET", "MAX_RECONSUME_TIMES",
		"MIN_OFFSET", "MQ2_FLAG", "MSG_REGION", "MSG_TYPE", "ORIGIN_GROUP", "ORIGIN_MESSAGE_ID", "PGROUP", "POP_CK",
		"POP_CK_OFFSET", "PUSH_REPLY_TIME", "REAL_QID", "REAL_TOPIC", "RECONSUME_TIME", "REPLY_TO_CLIENT",
		"RETRY_TOPIC", "TAGS", "TIMER_DELAY_LEVEL", "TIMER_DELAY_MS", "TIMER_DELAY_SEC", "TIMER_DELIVER_MS",
		"TIMER_DEL_UNIQKEY", "TIMER_DEQUEUE_MS", "TIMER_ENQUEUE_MS", "TIMER_OUT_MS", "TIMER_ROLL_TIMES", "TRACE_ON",
		"TRANSFER_FLAG", "TRAN_MSG", "TRAN_PREPARED_QUEUE_OFFSET", "TTL", "UNIQ_KEY", "WAIT", "_SYS_MSG_PRIORITY_",
		"__BORNHOST", "__CRC32#", "__LITE_TOPIC":
		return true
	}
	return strings.HasPrefix(name, "__WMQ_")
}

// messageType derives the type of a message from what it asks for.
func messageType(sys *v2.SystemProperties, transactional, delayed bool) v2.MessageType {
	switch {
	case transactional:
		return v2.MessageType_TRANSACTION
	case delayed:
		return v2.MessageType_DELAY
	case sys.GetMessageGroup() != "":
		return v2.MessageType_FIFO
	case sys.Priority != nil:
		return v2.MessageType_PRIORITY
	case sys.GetLiteTopic() != "":
		return v2.MessageType_LITE
	}
	return v2.MessageType_NORMAL
}

// appendProperty appends a property unless it is empty, which the stored form cannot express.
func appendProperty(dst []byte, name, value string) []byte {
	// Readers skip an empty value, but the broker warns of an empty timer key and refuses an empty time to live.
	if name == "" || (value == "" && name != message.PropertyTimerKey && name != ttl.Property) {
		return dst
	}
	return message.PropertyAppend(dst, name, value)
}
