package admin

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/message"
)

func TestInOrder_FollowsAMoveWithinAMillisecond(t *testing.T) {
	sent := Message{Broker: "b", CommitLogOffset: 7}
	left := Message{Broker: "b", CommitLogOffset: 8, Properties: map[string]string{message.PropertyJob: "to:5:a"}}
	arrived := Message{Broker: "a"}
	assert.DeepEqual(t, inOrder([]Message{arrived, left, sent, left}), []Message{sent, left, arrived})
}
