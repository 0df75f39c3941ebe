package broker_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/headers"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestStaticTopic_PrunesEmptySegments(t *testing.T) {
	l, wire := parallelLab(t), clock.NewVirtual(startMs)
	l.wireClock = wire
	l.openUntilTheEnd()
	self, topics := l.config.BrokerName, l.broker.Topics()
	moved := func(from string, queueID int32) []remoting.QueueSegment {
		return []remoting.QueueSegment{
			{BrokerName: from, QueueID: queueID}, {BrokerName: self, QueueID: queueID + 4, Gen: 1, LogicOffset: 100},
		}
	}
	const used, empty, unreachable = 0, 1, 2
	require.NoError(t, topics.UpdateStatic(topic.Default("T"), &topic.Mapping{
		TopicQueueMappingInfo: remoting.TopicQueueMappingInfo{Topic: "T", BrokerName: self},
		HostedQueues:          map[int32][]remoting.QueueSegment{used: moved(self, 0), empty: moved(self, 1), unreachable: moved("gone", 2)},
	}, false))
	ext := headers.Of(&remoting.SendMessageRequest{Topic: []byte("T")})
	l.call(remoting.SendMessage, ext, []byte("x"))
	segments := func(id int32) int { return len(topics.Mappings()["T"].HostedQueues[id]) }
	await.Until(t, "the empty segment is pruned", func() bool {
		wire.Set(wire.NowMillis() + 300_000)
		return segments(empty) == 1
	})
	assert.Equal(t, segments(used), 2, "segments that are used")
	assert.Equal(t, segments(unreachable), 2, "segments that cannot be reached")
}
