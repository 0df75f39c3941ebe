package node_test

import (
	"archive/zip"
	"os"
	"path/filepath"
	"testing"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/storeimport"
	"github.com/wheelmq/wheelmq/internal/testlog"
)

func TestSeed_CarriesWhatAnImportHasSettled(t *testing.T) {
	t.Parallel()
	recorded, err := zip.OpenReader("../storeimport/testdata/rocksdb.zip")
	must(t, err)
	defer recorded.Close()
	home, imported := t.TempDir(), t.TempDir()
	must(t, os.CopyFS(home, recorded))
	log := testlog.Quiet()
	_, err = storeimport.Run(t.Context(), storeimport.Options{From: filepath.Join(home, "store"), To: imported, Log: log})
	must(t, err)
	sizes := []string{"mappedFileSizeCommitLog=131072", "maxMessageSize=32768", "fileReservedTime=876000"}
	master := startMember(t, append(sizes, "storePathRootDir="+imported)...)

	// The second slave copies the first, which must pass the mark on.
	for id := 1; id <= 2; id++ {
		slave := master.startSlave(id, sizes...)
		slave.await("the log", func(replica.Status) bool { return slave.logged("installed the copy") > 0 })
		slave.awaitFollowing(master)
		must(t, slave.promote(false))
		q, _ := slave.store().Light("%LMQ%$Chats$gone")
		assert.AtMost(t, q.Max, 0, "slave %d has a light queue that RocketMQ had deleted", id)
		master = slave
	}
}
