package provenance

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/message"
)

func TestOrigin_TrustsEachPropertyOnlyInItsTopics(t *testing.T) {
	properties := []byte("REAL_TOPIC\x01real\x02PARK_TOPIC\x01parked\x02RETRY_TOPIC\x01retried\x02")
	for topic, want := range map[string]string{
		"T": "T", "%RETRY%G": "retried", "%DLQ%G": "retried", message.TopicParked: "parked", message.TopicDedup: "noted",
		message.TopicSchedule: "real", message.TopicTimer: "real", message.TopicTransHalf: "real", message.TopicTransCheckMax: "real",
	} {
		v := message.View{Topic: []byte(topic), Properties: properties, Body: []byte(`{"topic":"noted"}`)}
		assert.Equal(t, string(Origin(&v)), want, topic)
		assert.Equal(t, Mixed(topic), topic != "T", topic)
	}
	parked := message.View{Topic: []byte(message.TopicParked), Properties: []byte("REAL_TOPIC\x01real\x02PARK_TOPIC\x01" + message.TopicTimer)}
	assert.Equal(t, string(Target(&parked)), "real", "a parked timer")
	assert.Equal(t, string(RetryTopic(&parked)), message.TopicParked)
	assert.True(t, Mixed("%LMQ%a"))
	assert.False(t, Mixed("%LMQ%$chat$a"))
	assert.Equal(t, HandedTo("%RETRY%G", map[string]string{message.PropertyFor: "G"}), "")
	parked.Properties = []byte("PARK_TOPIC\x01%RETRY%G\x02RETRY_TOPIC\x01T")
	assert.Equal(t, string(Origin(&parked)), "T", "a parked retry")
}
