package broker_test

import (
	"context"
	"strings"
	"testing"
	"time"

	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/internal/bucket/archive"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// newBackedUpLab returns a lab with its store and its bucket in directories.
func newBackedUpLab(t *testing.T) *lab {
	l := newLab(t)
	l.useBucket(t)
	c := l.config
	c.MaxMessageSize, c.MappedFileSizeCommitLog, c.MappedFileSizeConsumeQueue = 32<<10, 256<<10, 2000
	return l
}

func (l *lab) useBucket(t *testing.T) {
	l.disk, l.newDir = nil, t.TempDir
	l.config.StorePathRootDir, l.config.BackupTo = t.TempDir(), "file://"+t.TempDir()
	l.config.DiskSpaceWarningLevelRatio, l.config.FlushIntervalCommitLog = 100, 5
}

func (l *lab) syncBackup() {
	l.t.Helper()
	ctx, cancel := await.Context()
	defer cancel()
	require.NoError(l.t, l.broker.SyncBackup(ctx))
}

// restoreFromBucket stops the broker, and goes on with a new store in the state of a time, or the latest for 0.
func (l *lab) restoreFromBucket(atMs int64) {
	l.t.Helper()
	dir := l.newDir()
	restore := broker.NewRestore(require.Value(archive.Open(l.config))(l.t), dir, l.log)
	restore.AtMs = atMs
	require.Value(restore.Run(context.Background()))(l.t)
	l.close()
	l.config.StorePathRootDir = dir
	start := archive.Start{Restore: restore, Step: func(string) {}, Raise: func(generation int64, id string) error {
		return replica.RaiseGeneration(region.OS{Root: dir}, generation, id)
	}}
	require.NoError(l.t, start.Prepare(context.Background()))
	l.open(0)
}

// restoreAsAfterAKill restores the bucket without the upload at shutdown, which has every part.
func (l *lab) restoreAsAfterAKill() {
	l.t.Helper()
	l.syncBackup()
	atMs := l.clock.NowMillis()
	l.advance(time.Second)
	l.restoreFromBucket(atMs)
}

// A restore skips offsets that were exported while a topic was being deleted, so the backup must upload them again.
func TestBackup_KeepsOffsetsThatItExportedDuringADeletion(t *testing.T) {
	t.Parallel()
	l := newBackedUpLab(t)
	l.openUntilTheEnd()
	l.send("T", 0, "consumed", 0)
	l.send("Deleted", 0, "x", 0)
	l.mustEditGroup("G")
	l.commit("G", "T", 0)
	l.syncBackup()
	require.NoError(t, l.broker.WithinChange(func() {
		l.removeTopic("Deleted")
		l.commit("G", "T", 1)
		l.syncBackup()
	}))
	l.restoreAsAfterAKill()
	require.Equal(t, l.offsetOf("G", "T", 0), 1)
}

// A restore replays the reset over the newer offsets, so the backup must upload them again.
func TestBackup_KeepsOffsetsThatItExportedBeforeAResetWasLogged(t *testing.T) {
	t.Parallel()
	l := newBackedUpLab(t)
	l.openUntilTheEnd()
	l.send("T", 0, "a", 0)
	l.send("T", 0, "b", 0)
	l.mustEditGroup("G")
	l.commit("G", "T", 1)
	require.NoError(t, l.broker.ResetSlowly("G", "T", 0, func() {
		for range 2 { // the first pull only learns of the reset
			l.pullAt("G", "T", 0, 0, 32, "*")
		}
		l.commit("G", "T", 2)
		l.syncBackup()
	}))
	l.restoreAsAfterAKill()
	require.Equal(t, l.offsetOf("G", "T", 0), 2)
}

// A killed process uploads nothing. A segment that its frozen store has not recorded would make that store look like an old copy.
func TestKill_StopsTheBackup(t *testing.T) {
	t.Parallel()
	l := newBackedUpLab(t)
	l.faults = fault.New(fault.Options{Wire: clock.Real{}, Log: l.log})
	l.openUntilTheEnd()
	l.send("T", 0, "a", 0)
	l.syncBackup()
	l.broker.Kill()
	l.syncBackup()
	l.restart()
	l.want("T", "a")
}

// The disk stays as full as it was while a snapshot keeps the deleted file open.
func TestSnapshot_DoesNotLetAFullDiskTakeTheWholeLog(t *testing.T) {
	t.Parallel()
	l := newBackedUpLab(t)
	l.openUntilTheEnd()
	s, fileSize := l.broker.Store(), l.config.MappedFileSizeCommitLog
	for s.LogEnd() < 4*fileSize {
		l.send("T", 0, strings.Repeat("y", int(l.config.MaxMessageSize)), 0)
	}
	l.syncBackup()
	require.NoError(t, l.broker.Save())
	snapshot := require.Value(l.broker.Snapshot())(t)
	s.SetRetention(store.Retention{ReservedMs: day.Milliseconds(), ForceEnabled: true, WarnRatio: 1, IntervalMs: 5})
	await.Until(t, "retention to wait or to end", func() bool { return s.Stats().Pinned != nil || s.MinCommitLogOffset() > fileSize })
	require.Equal(t, s.MinCommitLogOffset(), fileSize)
	snapshot.Close()
	await.Until(t, "retention to go on", func() bool { return s.MinCommitLogOffset() > fileSize })
}

func TestRestore_NamesTheSettingsThatItCannotTake(t *testing.T) {
	t.Parallel()
	log, lines := logtest.NewNullLogger()
	settings := map[string]string{"enableControllerMode": "true", "brokerId": "-1", "flushDiskType": "OF_A_LATER_RELEASE"}
	opened := require.Value(broker.NewRestore(nil, "", log).Open(t.TempDir(), archive.Origin{Settings: settings}, false))(t)
	require.NoError(t, opened.Close())
	require.Len(t, lines.AllEntries(), 1)
	require.Contains(t, require.Value(lines.LastEntry().String())(t), "flushDiskType")
}
