package embed

import (
	"testing"

	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
	"github.com/wheelmq/wheelmq/wheelmqtest"
)

func TestAutoCreateTopicOnLookup(t *testing.T) {
	t.Parallel()
	mq := wheelmqtest.Start(t, wheelmqtest.AutoCreateTopicOnLookup(), wheelmqtest.Topic("deleted", 1))
	deletion := peer.Run(t, "", "topics", "delete", "deleted", "--yes", "--namesrv", mq.NameServerAddr())
	require.Equal(t, deletion.Code, 0, deletion.Stderr)

	t.Run("a consumer starts before the first send", func(t *testing.T) {
		box := consume(t, mq, "billing", "orders", goclient.Succeeds)
		goclient.Send(t, goclient.Producer(t, mq.NameServerAddr()), primitive.NewMessage("orders", []byte("x")))
		box.await(t, 1)
	})
	t.Run("other names stay missing", func(t *testing.T) {
		for _, name := range []string{"deleted", "rmq_sys_x", "%DLQ%billing", "%LMQ%x", "not a name"} {
			_, response := wire.Dial(t, mq.NameServerAddr()).Route(t, name)
			assert.Equal(t, int32(response.Code), remoting.TopicNotExist, name)
		}
	})
	t.Run("a command creates nothing", func(t *testing.T) {
		assert.Contains(t, peer.Run(t, "", "topics", "typo", "--namesrv", mq.NameServerAddr()).Stderr, "not found")
	})
}
