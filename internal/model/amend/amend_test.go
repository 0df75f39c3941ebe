package amend

import (
	"encoding/json"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestGroup_HoldsAlthoughAConsumerCreatesTheGroupFirst(t *testing.T) {
	model := remoting.DefaultSubscriptionGroupConfig("G")
	model.RetryMaxTimes = 3
	body := Group(model, false, nil, func(g *remoting.SubscriptionGroupConfig) { g.RetryMaxTimes = 3 })
	var seen Seen[remoting.SubscriptionGroupConfig]
	assert.NoError(t, json.Unmarshal(body, &seen))
	Merge(&model, seen.Config, new(remoting.DefaultSubscriptionGroupConfig("G")))
	assert.Equal(t, model.RetryMaxTimes, 3)
	current := remoting.SubscriptionGroupConfig{Attributes: map[string]string{"a": "1"}}
	Merge(&model, new(model), &current)
	assert.False(t, model.ConsumeEnable, "a change in between stays")
	assert.Equal(t, len(model.Attributes), 0, "a request lists only the edits of attributes")
}

func TestTopic_HoldsAlthoughAProducerCreatesTheTopicFirst(t *testing.T) {
	for queues, want := range map[int32]int32{0: 4, 8: 8} {
		model := remoting.NewTopicConfig("T", 8)
		model.Perm = 4
		_, body, err := Topic(&model, false, nil, queues)
		assert.NoError(t, err)
		var seen Seen[remoting.TopicConfig]
		assert.NoError(t, json.Unmarshal(body, &seen))
		Merge(&model, seen.Config, new(remoting.NewTopicConfig("T", 4)))
		assert.Equal(t, model.WriteQueueNums, want)
		assert.Equal(t, model.Perm, 4)
	}
}
