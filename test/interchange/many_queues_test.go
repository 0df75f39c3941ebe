package interchange

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// TestStore_ManyQueuesKilled has the real broker dispatch the units that WheelMQ had in memory only.
func TestStore_ManyQueuesKilled(t *testing.T) {
	requireRocketMQ(t)
	t.Parallel()
	const topic, queueCount = "Many", 400
	body := func(round, queue int) []byte { return fmt.Appendf(nil, "%d-%d%2000s", round, queue, "") }
	dir, conf := peer.HomeDir(t), configuration()
	conf["flushCommitLogThoroughInterval"] = "100"
	ours := peer.StartIn(t, peer.Ours, dir, conf)
	wire.Dial(t, ours.BrokerAddr).MustCreateTopic(t, topic, queueCount)
	for round := range 2 {
		ours.Restart() // which writes the first round to the files
		c := wire.Dial(t, ours.BrokerAddr)
		for queue := range queueCount {
			c.MustSend(t, wire.Send{Topic: topic, QueueID: queue, Body: body(round, queue)})
		}
	}
	suite.Eventually(t, limit, "a checkpoint leaves units in memory", func() bool {
		meta, _ := os.ReadFile(filepath.Join(ours.StoreDir, "config", "wheelmqStore.json"))
		return bytes.Contains(meta, []byte(`"flushed"`))
	})
	ours.Kill()
	wantSound(t, ours.StoreDir)
	for _, kind := range []string{peer.Real, peer.Ours} {
		reader := peer.StartIn(t, kind, dir, brokerConf(t, ours.StoreDir))
		c := wire.Dial(t, reader.BrokerAddr)
		for queue := range queueCount {
			got := c.PullAll(t, wire.Pull{Group: "ManyReaders", Topic: topic, QueueID: queue})
			if len(got) != 2 || !bytes.Equal(got[1].Body, body(1, queue)) {
				t.Fatalf("%s: queue %d has %d messages", kind, queue, len(got))
			}
		}
		reader.Stop()
	}
}
