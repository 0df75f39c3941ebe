package topicname

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/message"
)

func TestIs_GivesEachNameOneRole(t *testing.T) {
	for want, names := range map[Kind][]string{
		User:       {"", "T", "%RETRY", "a%DLQ%G", "rmq_sys"},
		Retry:      {"%RETRY%", "%RETRY%G+%LMQ%a"},
		DeadLetter: {"%DLQ%G"},
		Light:      {"%LMQ%a"},
		Waiting:    {message.TopicSchedule, message.TopicTimer, message.TopicParked, message.TopicTransHalf, message.TopicTransCheckMax},
		State:      {message.TopicTransOpHalf, RocksTransHalf, RocksTransOpHalf, message.TopicCluster, "rmq_sys_other"},
		Tool: {
			message.TopicAutoCreate, message.TopicBenchmark, message.TopicTrace, message.TopicSelfTest, message.TopicOffsetMoved, Checkpoint,
		},
	} {
		for _, name := range names {
			assert.True(t, Is(name, want) && !Is(name, ^want), name)
			assert.Equal(t, Is(name, Derived), want == Retry || want == DeadLetter, name)
			assert.Equal(t, Is(name, Internal), want == Waiting || want == State, name)
			assert.Equal(t, Is(name, System), want >= Waiting, name)
			assert.Equal(t, IsOwn(name), name == message.TopicCluster || name == message.TopicParked, name)
		}
	}
	for name, want := range map[string]bool{"%RETRY%G": true, "%RETRY%G_T": true, "%RETRY%H": false, "G": false} {
		assert.Equal(t, MayBeRetryOf(name, "G"), want, name)
	}
}

func TestRetryGroup_CutsOnlyWhatAPopHasAdded(t *testing.T) {
	for name, want := range map[string]string{
		"G_T": "", "%RETRY%G": "G", "%RETRY%GT": "GT", "%RETRY%G_U": "G_U", "%RETRY%G_T": "G", "%RETRY%G_T+T": "G_T", "%RETRY%G_%LMQ%a": "G",
	} {
		assert.Equal(t, RetryGroup(name, "T"), want, name)
	}
	assert.Equal(t, RetryGroup("%RETRY%G_", ""), "G_")
}
