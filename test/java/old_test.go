package java_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

func TestClient430_CreatesTopics(t *testing.T) {
	t.Parallel()
	peer.RequireJava(t)
	peer.OnlyOurs(t, "RocketMQ has no route for AUTO_CREATE_TOPIC_KEY")
	project := require.Value(peer.BuildMaven(t.Context(), "old"))(t)
	target := peer.StartTarget(t, nil)
	const forOldNetty = "--add-opens=java.base/java.nio=ALL-UNNAMED"
	cmd := peer.JavaClient(t.Context(), t.TempDir(), project.Classpath, forOldNetty, "CreateTopics", target.NameServerAddr)
	output, err := cmd.CombinedOutput()
	require.NoError(t, err, "%v: %.4000s", err, output)
	for _, topic := range []string{"sent", "created"} {
		_, answer := wire.Dial(t, target.NameServerAddr).Route(t, topic)
		assert.Equal(t, answer.Code, wire.Success, "%s has no route: %v", topic, answer)
	}
}
