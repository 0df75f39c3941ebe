package admin

import (
	"fmt"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/broker/park"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/message"
)

func TestInOrder_FollowsAMoveWithinAMillisecond(t *testing.T) {
	sent := Message{Broker: "b", CommitLogOffset: 7}
	left := Message{Broker: "b", CommitLogOffset: 8, Properties: map[string]string{message.PropertyJob: "to:5:a"}}
	arrived := Message{Broker: "a"}
	assert.DeepEqual(t, inOrder([]Message{arrived, left, sent, left}), []Message{sent, left, arrived})
}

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

func TestMadeAt(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 2, 12, 0, 0, 0, time.Local)
	id := func(at time.Time) string {
		return fmt.Sprintf("7F000001ABCD00000001%08X0001", idMillis(at.UnixMilli()))
	}
	for _, at := range []time.Time{now, now.Add(-time.Hour), now.Add(-24 * time.Hour), now.AddDate(0, 0, -20)} {
		if ms, ok := MadeAt(id(at), now.UnixMilli()); !ok || ms != at.UnixMilli() {
			t.Errorf("an id of %v is read as %v, %v", at, time.UnixMilli(ms), ok)
		}
	}
	for _, id := range []string{"", "xyz", "7F000001ABCD00000001FFFFFFFF0001"} {
		_, ok := MadeAt(id, now.UnixMilli())
		assert.False(t, ok, "%q is taken for an id with a time", id)
	}
}
