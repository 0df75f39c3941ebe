package backend

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestReload_ASlowLoadDoesNotRestoreAnOlderRoute(t *testing.T) {
	queues := int32(4)
	var afterNextLookup func()
	local := &Local{BrokerName: "a", FindTopic: func(string) *remoting.TopicConfig {
		config := &remoting.TopicConfig{WriteQueueNums: queues, Perm: permWrite}
		if run := afterNextLookup; run != nil {
			afterNextLookup = nil
			run()
		}
		return config
	}}
	c := New(Options{Local: local, NameServers: func() []string { return nil }, Log: testlog.Quiet()})
	defer c.Close()
	require.Value(c.OrderedTopic(t.Context(), "T"))(t)

	afterNextLookup = func() {
		queues = 2
		require.Value(c.Reload(t.Context(), nil, "T"))(t)
	}
	slow := require.Value(c.Reload(t.Context(), nil, "T"))(t)
	assert.Equal(t, slow.orderedQueues(), "a:2", "the result of the slow load")
	assert.Equal(t, require.Value(c.Topic(t.Context(), "T"))(t).orderedQueues(), "a:2", "the cached route")
	assert.Equal(t, c.OrderMoves(), 1)
}
