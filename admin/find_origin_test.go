package admin

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/message"
)

func TestOfTopic_KnowsEveryKindOfRecord(t *testing.T) {
	type properties = map[string]string
	for _, m := range []Message{
		{Topic: "a", Properties: properties{"REAL_TOPIC": "b", "RETRY_TOPIC": "b"}},
		{Topic: message.TopicTimer, Properties: properties{"REAL_TOPIC": "a"}},
		{Topic: message.TopicSchedule, Properties: properties{"REAL_TOPIC": "%RETRY%g", "RETRY_TOPIC": "a"}},
		{Topic: message.TopicTransHalf, Properties: properties{"REAL_TOPIC": "a"}},
		{Topic: message.TopicTransCheckMax, Properties: properties{"REAL_TOPIC": "a"}},
		{Topic: message.TopicParked, Properties: properties{park.PropertyTopic: "a"}},
		{Topic: "%RETRY%g_a", Properties: properties{"RETRY_TOPIC": "a"}},
		{Topic: "%DLQ%g", Properties: properties{"RETRY_TOPIC": "a"}},
	} {
		for topic, want := range map[string]int{"a": 1, "b": 0, "": 1, m.Topic: 1} {
			assert.Equal(t, len(OfTopic([]Message{m}, topic)), want, "a record in %s counts this many times for %q", m.Topic, topic)
		}
	}
}
