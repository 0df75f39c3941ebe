package convert

import (
	"strings"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/message"
)

const (
	maxGroupLength    = 120
	illegalCharacters = "contains illegal characters, allowing only ^[%|a-zA-Z0-9_-]+$"
)

// CheckTopic refuses a topic name that is malformed or belongs to the system.
func CheckTopic(name string) error {
	const code = v2.Code_ILLEGAL_TOPIC
	switch {
	case Blank(name):
		return Errorf(code, "The specified topic is blank")
	case len(name) > message.MaxTopicLength:
		return Errorf(code, "The specified topic is longer than topic max length %d.", message.MaxTopicLength)
	case !consistsOf(name, "%|_-"):
		return Errorf(code, "The specified topic[%s] %s", name, illegalCharacters)
	case topic.Rule([]byte(name)).System:
		return Errorf(code, "cannot access system topic")
	}
	return nil
}

// CheckGroup refuses a malformed consumer group name.
func CheckGroup(name string) error {
	const code = v2.Code_ILLEGAL_CONSUMER_GROUP
	switch {
	case Blank(name):
		return Errorf(code, "the specified group is blank")
	case len(name) > maxGroupLength:
		return Errorf(code, "the specified group[%.512s] is longer than group max length: %d.", name, maxGroupLength)
	case !consistsOf(name, "%|_-"):
		return Errorf(code, "the specified group[%s] %s", name, illegalCharacters)
	}
	return nil
}

// Names checks and returns the names of a topic and a consumer group.
func Names(topic, group *v2.Resource) (topicName, groupName string, err error) {
	if err = CheckTopic(topic.GetName()); err == nil {
		err = CheckGroup(group.GetName())
	}
	return topic.GetName(), group.GetName(), err
}

// OfGroup reports whether a topic holds a group's retries or dead letters.
func OfGroup(name string) bool {
	_, derived := topic.GroupOf(name)
	return derived
}

// Blank reports whether text is empty or all white space.
func Blank(text string) bool { return strings.TrimSpace(text) == "" }

// consistsOf reports whether text has only ASCII letters, digits and the given characters.
func consistsOf(text, others string) bool {
	for _, c := range []byte(text) {
		alphanumeric := (c|0x20 >= 'a' && c|0x20 <= 'z') || (c >= '0' && c <= '9')
		if !alphanumeric && strings.IndexByte(others, c) < 0 {
			return false
		}
	}
	return true
}
