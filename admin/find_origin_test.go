package admin

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/park"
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
			if got := len(OfTopic([]Message{m}, topic)); got != want {
				t.Errorf("a record in %s counts %d times for %q", m.Topic, got, topic)
			}
		}
	}
}
