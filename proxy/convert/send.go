package convert

import (
	"cmp"
	"encoding/binary"
	"strconv"
	"strings"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/message"
)

// Rules are the limits and circumstances of one send.
type Rules struct {
	MaxBodySize int64
	MaxDelayMs  int64   // 0 leaves the limit to the broker
	DelayLevels []int64 // ms of each level if useDelayLevel is set
	NowMs       int64   // wall time, as clients compute their delivery times
	Peer        string  // the born host of messages that name none

	MaxLiteTopicSize int // 0: the default
}

// Send is a SendMessageRequest in the broker's terms. Several messages form one batch.
type Send struct {
	Topic       string
	Type        v2.MessageType
	Lite        bool // the message names a lite topic
	ShardingKey string
	SysFlag     int32
	BornMs      int64
	Properties  []byte
	Body        []byte
}

// Fill checks messages and sets s to their translation. It reuses s.Properties.
func (s *Send) Fill(messages []*v2.Message, rules *Rules) (err error) {
	if len(messages) == 0 {
		return Errorf(v2.Code_MESSAGE_CORRUPTED, "no message to send")
	}
	topic := messages[0].GetTopic().GetName()
	if err := CheckTopic(topic); err != nil {
		return err
	}
	for _, m := range messages {
		if m.GetTopic().GetName() != topic {
			return Errorf(v2.Code_MESSAGE_CORRUPTED, "topic in message is not same")
		}
		if err := rules.check(m); err != nil {
			return err
		}
	}
	sys := messages[0].SystemProperties
	*s = Send{
		Topic: topic, Type: sentType(sys), ShardingKey: shardingKey(sys), SysFlag: sysFlag(sys), BornMs: rules.NowMs,
		Lite: sys.GetLiteTopic() != "", Properties: s.Properties,
	}
	if len(messages) > 1 {
		return s.fillBatch(messages, rules)
	}
	if s.Type == v2.MessageType_DELAY && sys.BornTimestamp != nil {
		// A broker on a virtual clock takes the distance between the two as the delay.
		s.BornMs = Millis(sys.BornTimestamp)
	}
	if s.Body, err = storedBody(messages[0]); err != nil {
		return err
	}
	return s.fillProperties(messages[0], rules)
}

func (s *Send) fillBatch(messages []*v2.Message, rules *Rules) error {
	for _, m := range messages {
		switch sys := m.SystemProperties; {
		case sentType(sys) != v2.MessageType_NORMAL && sentType(sys) != v2.MessageType_FIFO:
			return Errorf(v2.Code_BAD_REQUEST, "%s messages are not supported for batching", sentType(sys))
		case shardingKey(sys) != s.ShardingKey:
			return Errorf(v2.Code_BAD_REQUEST, "the messages of a batch must have the same message group")
		case sysFlag(sys) != s.SysFlag:
			return Errorf(v2.Code_BAD_REQUEST, "the messages of a batch must have the same body encoding")
		}
		if err := s.fillProperties(m, rules); err != nil {
			return err
		}
		body, err := storedBody(m)
		if err != nil {
			return err
		}
		s.Body = appendBatchItem(s.Body, body, s.Properties)
		if int64(len(s.Body)) > rules.MaxBodySize {
			return Errorf(v2.Code_MESSAGE_BODY_TOO_LARGE, "a batch cannot exceed the max %d", rules.MaxBodySize)
		}
	}
	s.Properties = appendProperty(s.Properties[:0], message.PropertyUniqKey, messages[0].SystemProperties.MessageId)
	return nil
}

// appendBatchItem writes the layout that message.NextInBatch reads.
func appendBatchItem(dst, body, properties []byte) []byte {
	var magicCRCFlag [12]byte
	dst = binary.BigEndian.AppendUint32(dst, uint32(4+len(magicCRCFlag)+4+len(body)+2+len(properties)))
	dst = binary.BigEndian.AppendUint32(append(dst, magicCRCFlag[:]...), uint32(len(body)))
	dst = binary.BigEndian.AppendUint16(append(dst, body...), uint16(len(properties)))
	return append(dst, properties...)
}

func (s *Send) fillProperties(m *v2.Message, rules *Rules) error {
	sys, p := m.SystemProperties, s.Properties[:0]
	for name, value := range m.UserProperties {
		p = appendProperty(p, name, value)
	}
	p = appendProperty(p, message.PropertyUniqKey, sys.MessageId)
	p = appendProperty(p, message.PropertyProducerGroup, s.Topic)
	p = appendProperty(p, message.PropertyTags, sys.GetTag())
	p = appendProperty(p, message.PropertyKeys, strings.Join(sys.Keys, " "))
	p = appendProperty(p, message.PropertyShardingKey, sys.GetMessageGroup())
	p = appendProperty(p, lightname.PropertyLite, sys.GetLiteTopic())
	p = appendProperty(p, propertyTraceContext, sys.GetTraceContext())
	p = appendProperty(p, propertyBornHost, cmp.Or(sys.BornHost, rules.Peer))
	p = appendNumber(p, propertyReconsumeTime, int64(sys.GetDeliveryAttempt()))
	if sys.BornTimestamp != nil {
		p = appendNumber(p, propertyBornTimestamp, Millis(sys.BornTimestamp))
	}
	if sys.Priority != nil {
		p = appendNumber(p, message.PropertyPriority, int64(*sys.Priority))
	}
	if sys.MessageType == v2.MessageType_TRANSACTION {
		p = appendProperty(p, message.PropertyTransactionPrepared, "true")
		if recovery := sys.OrphanedTransactionRecoveryDuration; recovery != nil {
			p = appendNumber(p, message.PropertyCheckImmunity, recovery.Seconds)
		}
	}
	if p = rules.fillDelayMessageProperty(p, sys); len(p) > message.MaxPropertiesLength {
		return Errorf(v2.Code_MESSAGE_PROPERTIES_TOO_LARGE,
			"the total size of all properties is too large, max is %d", message.MaxPropertiesLength)
	}
	s.Properties = p
	return nil
}

// fillDelayMessageProperty appends the delivery time and, with useDelayLevel, the level that covers it.
func (r *Rules) fillDelayMessageProperty(properties []byte, sys *v2.SystemProperties) []byte {
	if sys.DeliveryTimestamp == nil {
		return properties
	}
	deliverMs := Millis(sys.DeliveryTimestamp)
	// A level cannot hold a named timer.
	if len(r.DelayLevels) > 0 && message.NamedRequest(properties) == nil {
		properties = appendNumber(properties, message.PropertyDelay, computeDelayLevel(r.DelayLevels, deliverMs-r.NowMs))
	}
	return appendNumber(properties, message.PropertyTimerDeliverMs, deliverMs)
}

// computeDelayLevel returns the shortest level that is longer than the remaining time, else the longest.
// Levels count from 1 and need not be sorted.
func computeDelayLevel(levels []int64, remainingMs int64) int64 {
	best := 0
	for i, delay := range levels {
		covers := levels[best] > remainingMs
		if (covers && delay > remainingMs && delay < levels[best]) || (!covers && delay > levels[best]) {
			best = i
		}
	}
	return int64(best) + 1
}

func appendNumber(dst []byte, name string, n int64) []byte {
	var digits [20]byte
	return message.PropertyAppend(dst, name, strconv.AppendInt(digits[:0], n, 10))
}

// Millis returns a timestamp as Unix ms. It clamps values that would overflow.
func Millis(t *timestamppb.Timestamp) int64 {
	return min(max(t.GetSeconds(), 0), 1<<42)*1000 + int64(t.GetNanos())/1e6
}

func sentType(sys *v2.SystemProperties) v2.MessageType {
	return messageType(sys, sys.MessageType == v2.MessageType_TRANSACTION, sys.DeliveryTimestamp != nil)
}

func shardingKey(sys *v2.SystemProperties) string {
	return cmp.Or(sys.GetMessageGroup(), sys.GetLiteTopic())
}

func sysFlag(sys *v2.SystemProperties) (flag int32) {
	if sys.BodyEncoding == v2.Encoding_GZIP {
		flag |= message.SysFlagCompressed
	}
	if sys.MessageType == v2.MessageType_TRANSACTION {
		flag |= message.SysFlagPrepared
	}
	return flag
}
