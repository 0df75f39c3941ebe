package convert

import (
	"crypto/md5"
	"fmt"
	"strconv"
	"strings"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/message"
)

// EachRecord visits the records of a response body.
func EachRecord(pieces [][]byte, visit func(*message.View) error) (err error) {
	var record message.View
	for _, rest := range pieces {
		for ; len(rest) > 0; rest = rest[record.Size:] {
			if record, err = message.Parse(rest); err != nil {
				return fmt.Errorf("read the broker's response: %w", err)
			}
			if err := visit(&record); err != nil {
				return err
			}
		}
	}
	return nil
}

// delivered holds a message and what its pointers refer to in one allocation.
type delivered struct {
	message      v2.Message
	sys          v2.SystemProperties
	digest       v2.Digest
	born, stored timestamppb.Timestamp
	tag          string
	queueOffset  int64
	attempt      int32

	transactional, delayed bool
}

// Message translates a stored record of a topic. The result aliases the record's body.
func Message(topic *v2.Resource, record *message.View) *v2.Message {
	d := &delivered{queueOffset: record.QueueOffset, attempt: record.ReconsumeTimes + 1}
	sys := &d.sys
	d.message.Topic = topic
	d.message.SystemProperties = sys
	d.message.Body = record.Body
	d.digest.Type, d.digest.Checksum = v2.DigestType_MD5, checksum(record.Body)
	sys.BodyDigest, sys.BodyEncoding = &d.digest, v2.Encoding_IDENTITY
	if record.SysFlag&message.SysFlagCompressed != 0 {
		sys.BodyEncoding = v2.Encoding_GZIP
	}
	sys.BornTimestamp = setMillis(&d.born, record.BornTimestamp)
	sys.StoreTimestamp, sys.StoreHost = setMillis(&d.stored, record.StoreTimestamp), record.StoreHost.String()
	sys.QueueId = record.QueueID
	sys.QueueOffset = &d.queueOffset
	sys.DeliveryAttempt = &d.attempt
	// All names and values are slices of one string.
	for entry := range strings.SplitSeq(validText(string(record.Properties)), "\x02") {
		if name, value, _ := strings.Cut(entry, "\x01"); name != "" && value != "" {
			d.setSystemProperty(name, value)
			d.setUserProperty(name, value)
		}
	}
	if sys.MessageId == "" {
		sys.MessageId = string(message.AppendOffsetID(nil, record.StoreHost, record.CommitLogOffset))
	}
	if sys.BornHost == "" {
		sys.BornHost = record.BornHost.Addr().String()
	}
	sys.MessageType = messageType(sys, d.transactional, d.delayed)
	return &d.message
}

func (d *delivered) setSystemProperty(name, value string) {
	switch sys := &d.sys; name {
	case message.PropertyUniqKey:
		sys.MessageId = value
	case message.PropertyTags:
		d.tag, sys.Tag = value, &d.tag
	case message.PropertyKeys:
		sys.Keys = message.SplitKeys(value)
	case propertyBornHost:
		sys.BornHost = value
	case propertyBornTimestamp:
		if ms, err := strconv.ParseInt(value, 10, 64); err == nil {
			setMillis(&d.born, ms)
		}
	case message.PropertyShardingKey:
		sys.MessageGroup = new(value)
	case propertyTraceContext:
		sys.TraceContext = new(value)
	case lightname.PropertyLite:
		sys.LiteTopic = new(value)
	case message.PropertyPriority:
		if priority, err := strconv.ParseInt(value, 10, 32); err == nil {
			sys.Priority = new(int32(priority))
		}
	case message.PropertyTransactionPrepared:
		d.transactional = value == "true"
	case message.PropertyDelay, message.PropertyTimerDelaySec, message.PropertyTimerDelayMs:
		d.delayed = true
	case message.PropertyTimerDeliverMs:
		d.delayed = true
		if ms, err := strconv.ParseInt(value, 10, 64); err == nil {
			sys.DeliveryTimestamp = Timestamp(ms)
		}
	case propertyDLQTopic:
		sys.DeadLetterQueue = &v2.DeadLetterQueue{Topic: value, MessageId: sys.DeadLetterQueue.GetMessageId()}
	case propertyDLQMessageID:
		sys.DeadLetterQueue = &v2.DeadLetterQueue{Topic: sys.DeadLetterQueue.GetTopic(), MessageId: value}
	}
}

func (d *delivered) setUserProperty(name, value string) {
	if Reserved(name) || (name == lightname.PropertyNames && lightname.IsLite(value)) {
		return
	}
	if d.message.UserProperties == nil {
		d.message.UserProperties = make(map[string]string)
	}
	d.message.UserProperties[name] = value
}

// checksum returns the MD5 of a body in upper-case hex, which every client can verify.
func checksum(body []byte) string {
	const digits = "0123456789ABCDEF"
	var text [2 * md5.Size]byte
	for i, b := range md5.Sum(body) {
		text[2*i], text[2*i+1] = digits[b>>4], digits[b&15]
	}
	return string(text[:])
}

// Timestamp converts Unix ms.
func Timestamp(ms int64) *timestamppb.Timestamp { return setMillis(new(timestamppb.Timestamp), ms) }

// setMillis clamps to the years 1970 to 9999: Java clients throw on a timestamp out of range.
func setMillis(t *timestamppb.Timestamp, ms int64) *timestamppb.Timestamp {
	const last = 253402300799999
	ms = min(max(ms, 0), last)
	t.Seconds, t.Nanos = ms/1000, int32(ms%1000)*1e6
	return t
}
