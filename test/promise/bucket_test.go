package promise

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
)

// bucketKey has encrypted the released buckets.
var bucketKey = strings.Repeat("0123456789abcdef", 4)

func objectsIn(t *testing.T, bucket, folder string) int {
	return len(require.Value(filepath.Glob(filepath.Join(bucket, "*", "*", folder, "*")))(t))
}

// filledBucket has the stored messages in a snapshot and in full log files, the pending ones in segments, and two writers.
func filledBucket(t *testing.T, keyFile string) string {
	bucket := t.TempDir()
	s := peer.StartVirtual(t, peer.HomeDir(t), smallFiles)
	fillStored(t, s)
	s.Set("backupTo", "file://"+bucket)
	s.Set("backupKeyFile", keyFile)
	s.Restart()
	await.Until(t, "a snapshot", func() bool { return objectsIn(t, bucket, "snapshots") > 0 })
	fillPending(t, s)
	s.Restart()
	s.Stop()
	for folder, want := range map[string]int{"snapshots": 1, "links": 2, "log": 2} {
		require.Equal(t, objectsIn(t, bucket, folder), want, folder)
	}
	return bucket
}

// verifyBucket checks a bucket, and the store that it restores.
func verifyBucket(t *testing.T, bucket, keyFile string) {
	home := peer.HomeDir(t)
	conf := fixture.File(t, "broker.conf", "backupKeyFile="+keyFile)
	peer.MustRun(t, "restore", "file://"+bucket, "-c", conf, "--check")
	peer.MustRun(t, "restore", "file://"+bucket, "-c", conf, "--to", storeIn(home))
	verify(t, home)
}

func TestReleasedBuckets(t *testing.T) {
	t.Parallel()
	for name, keyFile := range map[string]string{"bucket.zip": "", "bucket-encrypted.zip": fixture.File(t, "key", bucketKey)} {
		if *record != "" {
			save(t, name, pack(t, filledBucket(t, keyFile)))
		}
		eachStore(t, name, func(t *testing.T, unpacked string) { verifyBucket(t, storeIn(unpacked), keyFile) })
	}
}

func TestBucket_HoldsEverything(t *testing.T) {
	t.Parallel()
	bucket, conf := t.TempDir(), maps.Clone(smallFiles)
	conf["backupTo"] = "file://" + bucket
	s := peer.StartVirtual(t, peer.HomeDir(t), conf)
	await.Until(t, "the empty store's snapshot", func() bool { return objectsIn(t, bucket, "snapshots") > 0 })
	fill(t, s)
	s.Stop()
	verifyBucket(t, bucket, "")
}
