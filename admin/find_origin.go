package admin

import (
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/message"
)

// Target returns the topic of a record, or the one that it is bound for.
func (m *Message) Target() string {
	switch m.Topic {
	case message.TopicSchedule, message.TopicTimer, message.TopicTransHalf, message.TopicTransCheckMax:
		return m.Properties[message.PropertyRealTopic]
	case message.TopicParked:
		return m.Properties[park.PropertyTopic]
	}
	return m.Topic
}

// Origin returns the topic that a record's message was sent to, or "" if the record does not show it.
func (m *Message) Origin() string {
	target := m.Target()
	switch kind := KindOf(target, nil); {
	case kind == KindRetry, kind == KindDead:
		return m.Properties[message.PropertyRetryTopic]
	case strings.HasPrefix(strings.ToLower(target), message.PrefixSystem):
		return ""
	}
	return target
}

// Origins returns the topics that have a message among the records, in the order of the records.
func Origins(records []Message) (topics []string) {
	for i := range records {
		if topic := records[i].Origin(); topic != "" && !slices.Contains(topics, topic) {
			topics = append(topics, topic)
		}
	}
	return topics
}

// OfTopic returns the records of one ID without those of other topics' messages. A retry, dead-letter or system topic
// stands for the messages that have a record in it, and "" for all.
func OfTopic(records []Message, topic string) []Message {
	own := map[string]bool{"": true, topic: true}
	for i := range records {
		if m := &records[i]; topic == "" || m.Topic == topic || m.Target() == topic {
			own[m.Origin()] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(records), func(m Message) bool { return !own[m.Origin()] })
}

// Sends returns the first record of each message among the records of one ID. There are several after an import, or if a
// producer has sent one message object again.
func Sends(records []Message) (sends []Message) {
	for _, m := range records {
		origin := m.Origin()
		first := !slices.ContainsFunc(sends, func(s Message) bool { return s.Origin() == origin })
		// A recall and a retry that a client makes have a time of birth of their own.
		original := m.Target() == origin && m.Properties[message.PropertyTimerDelUniqKey] == ""
		if origin != "" && (first || (original && !slices.ContainsFunc(sends, m.sameSend))) {
			sends = append(sends, m)
		}
	}
	return sends
}

// sameSend relies on the time of birth, which every copy that a broker makes keeps.
func (m *Message) sameSend(other Message) bool {
	return m.BornMs == other.BornMs && m.Origin() == other.Origin()
}

// OfSend returns the records of one ID without those that belong to another message than the record own.
func OfSend(records []Message, own Message) []Message {
	records = OfTopic(records, own.Origin())
	sends := Sends(records)
	if !slices.ContainsFunc(sends, own.sameSend) {
		return records
	}
	return slices.DeleteFunc(records, func(m Message) bool { return !m.sameSend(own) && slices.ContainsFunc(sends, m.sameSend) })
}
