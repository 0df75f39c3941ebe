package convert

import (
	"cmp"
	"strings"
	"time"
	"unicode"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/message"
)

// Limits of a message.
const (
	maxUserProperties   = 128
	maxPropertiesSize   = 16 << 10
	maxMessageGroupSize = 64                      // exclusive
	MaxLiteTopicSize    = lightname.MaxLiteLength // unless Rules say otherwise
	maxRecoverySeconds  = 3600
)

// check refuses a message in the order of RocketMQ's checks.
func (r *Rules) check(m *v2.Message) error {
	sys := m.GetSystemProperties()
	switch size := int64(len(m.GetBody())); {
	case size == 0:
		return Errorf(v2.Code_MESSAGE_BODY_EMPTY, "message body cannot be empty")
	case size > r.MaxBodySize:
		return Errorf(v2.Code_MESSAGE_BODY_TOO_LARGE, "message body cannot exceed the max %d", r.MaxBodySize)
	}
	if err := checkUserProperties(m); err != nil {
		return err
	}
	switch {
	case Blank(sys.GetMessageId()):
		return Errorf(v2.Code_ILLEGAL_MESSAGE_ID, "message id cannot be empty")
	case sys.GetOrphanedTransactionRecoveryDuration().AsDuration()/time.Second > maxRecoverySeconds:
		return Errorf(v2.Code_BAD_REQUEST,
			"the max transaction recovery time of message is too large, max is %d", maxRecoverySeconds)
	case sys.DeliveryTimestamp != nil && r.MaxDelayMs > 0 && Millis(sys.DeliveryTimestamp)-r.NowMs > r.MaxDelayMs:
		return Errorf(v2.Code_ILLEGAL_DELIVERY_TIME, "the max delay time of message is too large, max is %d", r.MaxDelayMs)
	case len(sys.GetMessageGroup()) >= maxMessageGroupSize:
		return Errorf(v2.Code_ILLEGAL_MESSAGE_GROUP, "message group exceed the max size %d", maxMessageGroupSize)
	}
	return cmp.Or(
		r.checkLiteTopic(sys.GetLiteTopic()),
		checkLightQueues(m),
		checkText(v2.Code_ILLEGAL_MESSAGE_GROUP, "message group", sys.GetMessageGroup()),
		// Control characters separate stored properties: these fields could smuggle in reserved ones.
		checkControl(v2.Code_ILLEGAL_MESSAGE_ID, "message id", sys.GetMessageId()),
		checkControl(v2.Code_BAD_REQUEST, "born host", sys.GetBornHost()),
		checkControl(v2.Code_BAD_REQUEST, "trace context", sys.GetTraceContext()),
	)
}

// checkLiteTopic checks an optional name.
func (r *Rules) checkLiteTopic(name string) error {
	if name == "" {
		return nil
	}
	return CheckLiteTopic(name, cmp.Or(r.MaxLiteTopicSize, MaxLiteTopicSize))
}

// checkUserProperties checks properties, tag and keys, which share one size limit.
func checkUserProperties(m *v2.Message) error {
	if len(m.UserProperties) > maxUserProperties {
		return Errorf(v2.Code_MESSAGE_PROPERTIES_TOO_LARGE, "too many user properties, max is %d", maxUserProperties)
	}
	tag := m.GetSystemProperties().GetTag()
	size := len(tag)
	for name, value := range m.UserProperties {
		const code = v2.Code_ILLEGAL_MESSAGE_PROPERTY_KEY
		if Reserved(name) || name == message.PropertyShardingKey {
			return Errorf(code, "property is used by system: %.128s", name)
		}
		err := cmp.Or(checkControl(code, "the key of property", name), checkControl(code, "the value of property", value))
		if err != nil {
			return err
		}
		size += len(name) + len(value)
	}
	if strings.Contains(tag, "|") {
		return Errorf(v2.Code_ILLEGAL_MESSAGE_TAG, "tag cannot contain '|'")
	}
	if err := checkText(v2.Code_ILLEGAL_MESSAGE_TAG, "tag", tag); err != nil {
		return err
	}
	for _, key := range m.GetSystemProperties().GetKeys() {
		if err := checkText(v2.Code_ILLEGAL_MESSAGE_KEY, "key", key); err != nil {
			return err
		}
		size += len(key)
	}
	if size > maxPropertiesSize {
		return Errorf(v2.Code_MESSAGE_PROPERTIES_TOO_LARGE,
			"the total size of user property is too large, max is %d", maxPropertiesSize)
	}
	return nil
}

// checkText checks an optional field.
func checkText(code v2.Code, field, text string) error {
	if text != "" && Blank(text) {
		return Errorf(code, "%s cannot be the char sequence of whitespace", field)
	}
	return checkControl(code, field, text)
}

func checkControl(code v2.Code, field, text string) error {
	if strings.ContainsFunc(text, unicode.IsControl) {
		return Errorf(code, "%s cannot contain control character", field)
	}
	return nil
}
