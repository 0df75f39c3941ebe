package backup

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

func TestRestore_ARunningPushConsumerSkipsNothing(t *testing.T) {
	if testing.Short() {
		t.Skip("the client pauses for 10 s when it is moved back; make test-all runs this")
	}
	t.Parallel()
	goclient.Quiet()
	dir, earlier := t.TempDir(), t.TempDir()
	conf := map[string]string{"backupTo": "file://" + dir, "backupRestore": "true"}
	send := func(s *peer.Target, bodies ...string) {
		c := wire.Dial(t, s.BrokerAddr)
		defer c.Close()
		for _, body := range bodies {
			c.MustSend(t, wire.Send{Topic: "orders", Body: []byte(body)})
		}
	}
	s := peer.StartKind(t, peer.Ours, conf)
	wire.Dial(t, s.BrokerAddr).MustCreateTopic(t, "orders", 1)
	send(s, "kept")
	s.Stop()
	require.NoError(t, os.CopyFS(earlier, os.DirFS(dir)))
	s.Launch()
	send(s, "lost 1", "lost 2")

	var seen sync.Map
	awaitSeen := func(bodies ...string) {
		await.Until(t, "the consumer to get all", func() bool {
			return !slices.ContainsFunc(bodies, func(body string) bool { _, ok := seen.Load(body); return !ok })
		})
	}
	process := consumer.WithInstance(goclient.InstanceName())
	goclient.Consumer(t, s.NameServerAddr, "billing", "orders", func(m *primitive.MessageExt) consumer.ConsumeResult {
		seen.Store(string(m.Body), true)
		return consumer.ConsumeSuccess
	}, process)
	awaitSeen("kept", "lost 1", "lost 2")
	s.Stop()

	// The restored server first runs on other ports, so that the queue has grown past the consumer when that returns.
	conf["backupTo"] = "file://" + earlier
	require.NoError(t, os.RemoveAll(s.StoreDir))
	aside := peer.StartIn(t, peer.Ours, filepath.Dir(s.StoreDir), conf)
	fresh := []string{"new 1", "new 2", "new 3"}
	send(aside, fresh...)
	aside.Stop()
	s.Set("backupTo", conf["backupTo"])
	s.Launch()
	goclient.Consumer(t, s.NameServerAddr, "other", "orders", goclient.Succeeds, process) // brings the heartbeat forward, by up to 30 s
	awaitSeen(fresh...)
}
