package node_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/await"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

func TestSeed_BringsCarriedAndPurgedTopics(t *testing.T) {
	t.Parallel()
	master := startMember(t, "flushIntervalCommitLog=10", "flushCommitLogThoroughInterval=10")
	master.send("purged")
	must(t, master.Control().SetAttributes(t.Context(), control.Owner{Topic: "T"}, attribute.Values{"reserve.time": "90d"}))
	_, err := master.Control().Purge(t.Context(), control.Purge{Topic: "T"})
	must(t, err)
	master.send("carried")
	size := master.store().CommitLogFileSize()
	for master.store().LogEnd() <= size {
		master.want(0, "root", remoting.SendMessageV2, sendFields("Filler"), strings.Repeat("x", 60_000))
	}
	master.store().SetRetention(store.Retention{ReservedMs: -1, WarnRatio: 1, MaxRatio: 1, IntervalMs: 1000})
	await.Until(t, "retention", func() bool {
		must(t, master.Control().Broker().Save())
		master.store().DeleteExpired()
		return master.store().MinCommitLogOffset() > 0
	})
	master.send("young")
	master.stop()
	log, said := test.NewNullLogger()
	exported := t.TempDir()
	_, err = broker.Export(t.Context(), master.dir, exported, broker.Heir{}, log, nil)
	must(t, err)
	if !slices.ContainsFunc(said.AllEntries(), func(e *logrus.Entry) bool { return e.Data["topic"] == "T" && e.Data["messages"] == int64(1) }) {
		t.Error("the export does not say that it lacks a carried message")
	}
	_, err = os.Stat(filepath.Join(exported, "carried"))
	assert.Error(t, err, "the export has files that RocketMQ would never delete")
	master.start()
	master.awaitWritable()
	master.wantPulled("T", "carried", "young") // on an event loop, from a file that is not open yet

	slave := master.startSlave(1)
	slave.await("the seed", func(replica.Status) bool { return slave.logged("installed the copy") > 0 })
	slave.awaitFollowing(master)
	slave.awaitBodies("carried", "young")
	_, err = master.Control().Purge(t.Context(), control.Purge{Topic: "T"})
	must(t, err)
	slave.awaitBodies()
}
