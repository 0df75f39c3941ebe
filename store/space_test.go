package store

import (
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store/region"
)

// onSmallDisk returns the options of a store with the default retention on a memory disk of some bytes.
func onSmallDisk(limit int64) (Options, *region.Memory) {
	opts := quietOptions("")
	opts.Memory, opts.Retention = region.NewMemory(), DefaultRetention()
	opts.Memory.SetLimit(limit)
	return opts, opts.Memory
}

func putTo(s *Store, queueID int32, internal bool) PutResult {
	rec := message.Record{Topic: "T", QueueID: queueID, Body: make([]byte, 1000), Internal: internal}
	res, _ := s.Put(&rec, nil)
	return res
}

// TestStore_FullDisk_KeepsRoomForTheBrokersOwnRecords fills a small disk. Clients are refused
// first; the broker's own records go on, in new queues too, until the reserve is used up; what
// was stored stays readable; with space everything goes on.
func TestStore_FullDisk_KeepsRoomForTheBrokersOwnRecords(t *testing.T) {
	t.Parallel()
	opts, disk := onSmallDisk(1 << 20)
	opts.MaxMessageSize = 16 << 10
	opts.Retention.WarnRatio, opts.Retention.ForceEnabled, opts.Retention.IntervalMs = 1, false, 20
	s := started(t, opts)

	var res PutResult
	clients := 0
	for res = putTo(s, 0, false); res.OK(); res = putTo(s, 0, false) {
		clients++
	}
	require.Equal(t, res.Status, ServiceNotAvailable, "%d: %+v", clients, res)
	require.Contains(t, res.Reason, "full", "after %d", clients)
	st := s.Stats()
	assert.NotEqual(t, st.DiskFull, "", "Stats does not tell: %+v", st)
	internal := 0
	for res = putTo(s, 1, true); res.OK(); res = putTo(s, int32(1+internal%20), true) {
		internal++
	}
	require.Equal(t, res.Status, ServiceNotAvailable, "after %d of its own: %+v", internal, res)
	fit := opts.CommitLogFileSize * 15 / 16 / 1100
	assert.AtLeast(t, internal, fit, "%d of the broker's own records went in, want nearly a log file's worth, %d", internal, fit)
	assert.Equal(t, countRecords(t, s), clients+internal, "records are readable")
	assert.False(t, putTo(s, 0, false).OK(), "a client's record was accepted on a full disk")
	disk.SetLimit(4 << 20)
	await.Until(t, "records are accepted again", func() bool { return putTo(s, 0, false).OK() })
	st = s.Stats()
	assert.True(t, st.DiskFull == "" && st.ReserveBytes != 0, "the reserve is not taken back: %+v", st)
}

func countRecords(t *testing.T, s *Store) (n int) {
	t.Helper()
	require.NoError(t, s.Scan(0, func(*message.View) error { n++; return nil }))
	return n
}

// TestStore_UsedRatio_RefusesAndAcceptsByItself has diskSpaceWarningLevelRatio crossed both ways
// by something else that fills the disk.
func TestStore_UsedRatio_RefusesAndAcceptsByItself(t *testing.T) {
	t.Parallel()
	opts, disk := onSmallDisk(4 << 20)
	opts.Retention.WarnRatio, opts.Retention.ForceEnabled, opts.Retention.IntervalMs = 0.5, false, 20
	s := started(t, opts)
	require.Equal(t, putTo(s, 0, false).Status, PutOK)
	other := require.Value(disk.Open("other", 3<<20))(t)
	require.NoError(t, other.Reserve(0, 3<<20))
	await.Until(t, "a refusal", func() bool { return !putTo(s, 0, false).OK() })
	res := putTo(s, 0, false)
	assert.Contains(t, res.Reason, "diskSpaceWarningLevelRatio 50 %")
	assert.Contains(t, res.Reason, " is 8")
	assert.True(t, putTo(s, 0, true).OK(), "the broker's own record was refused")
	require.NoError(t, disk.Remove("other"))
	await.Until(t, "an acceptance", func() bool { return putTo(s, 0, false).OK() })
}

func TestStore_UsedRatio_ASlaveCopiesWhileItHasRoom(t *testing.T) {
	t.Parallel()
	const files = 100 // the size of the disk; the default ratio leaves 10, and half of them stay free
	for name, c := range map[string]struct{ freeEighths, copiedFiles int64 }{
		"it begins files within half of the margin": {8 * 8, 4},
		"then it finishes its file":                 {3 * 8, 1},
		"it keeps the last space":                   {1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			opts, _ := onSmallDisk(0)
			master, size := started(t, opts), int64(opts.CommitLogFileSize)
			for master.LogEnd() < 6*size {
				require.Equal(t, putTo(master, 0, false).Status, PutOK)
			}
			opts, disk := onSmallDisk(files * size)
			opts.Following, opts.Retention.AmpleFreeBytes = true, 0
			s := require.Value(Open(opts))(t) // not started, so that the test runs each check
			t.Cleanup(func() { assert.NoError(t, s.Close()) })
			copyPiece := func() error {
				s.checkSpace()
				piece := require.Value(master.ReadLog(s.LogEnd(), 3000))(t)
				defer piece.Release()
				_, err := s.Append(s.LogEnd(), piece.Bytes)
				return err
			}
			require.NoError(t, copyPiece())
			s.checkSpace()
			ballast := int(require.Value(disk.Space())(t).Free - c.freeEighths*size/8 - size/16)
			require.NoError(t, require.Value(disk.Open("other", ballast))(t).Reserve(0, ballast))

			var err error
			for err == nil {
				err = copyPiece()
			}
			assert.ErrorContains(t, err, "diskSpaceWarningLevelRatio")
			assert.Error(t, copyPiece(), "a later check has moved the limit")
			assert.Equal(t, s.LogEnd()/size, c.copiedFiles)
			assert.Equal(t, s.reserve.left(), int64(s.reserve.size*reservePieces))
			require.NoError(t, disk.Remove("other"))
			assert.NoError(t, copyPiece())
		})
	}
}

// Expired log and queue files are deleted at the configured hour and not before. A pin keeps them.
func TestStore_Retention_DeletesWhatIsExpired(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 5, 1, 12, 0, 0, 0, time.Local)
	v := clock.NewVirtual(start.UnixMilli())
	opts := quietOptions(t.TempDir())
	opts.Clock, opts.WireClock = v, clock.Real{}
	opts.FlushIntervalMs, opts.FlushThoroughMs = 5, 10
	opts.Retention = DefaultRetention()
	opts.Retention.IntervalMs, opts.Retention.ReservedMs = 20, 10*3_600_000
	opts.Retention.MaxRatio, opts.Retention.ForceRatio, opts.Retention.WarnRatio = 1, 1, 1
	var pin Pin
	opts.Pin = func() (Pin, bool) { return pin, pin.What != "" }
	s := started(t, opts)
	for range 300 { // more than two log files, several queue files
		require.Equal(t, putTo(s, 0, false).Status, PutOK)
	}
	v.Set(start.Add(15 * time.Hour).UnixMilli()) // 03:00: expired, but not the hour
	pin = Pin{CommitLogOffset: s.commitLog.fileSize + 10, What: "a pending message"}
	for range 3 {
		require.Equal(t, putTo(s, 0, false).Status, PutOK)
	}
	await.Until(t, "a checkpoint", func() bool { return s.checkpointed.Load() == s.MaxCommitLogOffset() })
	require.Equal(t, s.MinCommitLogOffset(), 0, "deleted before the hour: the log begins at")
	v.Set(start.Add(16*time.Hour + time.Minute).UnixMilli()) // 04:01
	await.Until(t, "the first file goes", func() bool { return s.MinCommitLogOffset() == s.commitLog.fileSize })
	await.Until(t, "the pin shows", func() bool { return s.Stats().Pinned != nil })
	q := s.Queue([]byte("T"), 0)
	u, ok := q.Unit(q.Min())
	assert.True(t, ok && u.CommitLogOffset >= s.commitLog.fileSize && q.Min() != 0, "the queue begins at %d: %+v", q.Min(), u)
	first, minUnit, maxUnit := filepath.Join(opts.Dir, "commitlog", fmt.Sprintf("%020d", 0)), q.Min(), q.Max()
	_, err := os.Stat(first)
	assert.True(t, os.IsNotExist(err), "%s: %v", first, err)
	await.Until(t, "old queue files go", func() bool {
		_, err := os.Stat(filepath.Join(opts.Dir, "consumequeue", "T", "0", fmt.Sprintf("%020d", 0)))
		return os.IsNotExist(err)
	})
	require.NoError(t, s.Close())

	s = started(t, opts)
	q = s.Queue([]byte("T"), 0)
	assert.EqualSlices(t, []int64{q.Min(), q.Max()}, []int64{minUnit, maxUnit}, "the queue after a restart")
	assert.Equal(t, putTo(s, 0, false).QueueOffset, maxUnit, "the next offset")
}

// A full disk deletes the oldest unexpired files until usage is below the ratio.
func TestStore_Retention_ForcedByTheDisk(t *testing.T) {
	t.Parallel()
	opts, disk := onSmallDisk(2 << 20)
	opts.FlushIntervalMs, opts.FlushThoroughMs = 5, 10
	opts.Retention.IntervalMs, opts.Retention.ForceRatio, opts.Retention.WarnRatio = 10, 0.5, 1
	s := started(t, opts)
	for range 3000 { // 3 MB: more than the disk holds
		await.Until(t, "an acceptance", func() bool { return putTo(s, 0, false).OK() })
	}
	await.Until(t, "the disk is below the ratio", func() bool { space, _ := disk.Space(); return space.Ratio() <= 0.5 })
	assert.NotEqual(t, s.MinCommitLogOffset(), 0, "nothing was deleted")
	// A file less would not have been enough.
	if space, _ := disk.Space(); float64(space.Used+int64(opts.CommitLogFileSize)+64<<10)/float64(2<<20) < 0.5 {
		t.Errorf("more was deleted than the disk demands: %+v", space)
	}
	q := s.Queue([]byte("T"), 0)
	assert.True(t, q.Max() == 3000 && q.Min() != 0, "the queue is [%d, %d)", q.Min(), q.Max())
}

func TestStore_ACacheThatYields_CountsAsFreeSpace(t *testing.T) {
	t.Parallel()
	const cache = 15 << 19
	opts, disk := onSmallDisk(8 << 20)
	s := started(t, opts)
	s.CountAsFree(func() int64 { return cache })
	require.NoError(t, require.Value(disk.Open("cache", cache))(t).Reserve(0, cache))
	require.True(t, require.Value(disk.Space())(t).Ratio() > opts.Retention.WarnRatio, "the cache is too small for this test")
	s.CheckSpace()
	assert.True(t, putTo(s, 0, false).OK())
	assert.AtMost(t, require.Value(s.LogSpace())(t).Used, 1<<20)
}

// fullForFiles is a disk without space for small files while full is set.
type fullForFiles struct {
	region.FS
	full atomic.Bool
}

func (d *fullForFiles) WriteFile(name string, b []byte) error {
	if d.full.Load() {
		return fmt.Errorf("write %s: %w", name, region.ErrNoSpace)
	}
	return d.FS.WriteFile(name, b)
}

// TestStore_NoSpaceForTheCheckpoint_IsNoFailure has a disk so full that not even the reserve
// helps: the checkpoint falls behind, nothing stops, and a start reads more of the log.
func TestStore_NoSpaceForTheCheckpoint_IsNoFailure(t *testing.T) {
	t.Parallel()
	memory := region.NewMemory()
	disk := &fullForFiles{FS: memory}
	opts := quietOptions("")
	opts.FS = disk
	opts.Retention = DefaultRetention()
	opts.Retention.IntervalMs = 10
	s := started(t, opts)
	disk.full.Store(true)
	require.Equal(t, putTo(s, 0, true).Status, PutOK)
	assert.NoError(t, s.Flush(), "Flush")
	assert.NoError(t, s.Writable(), "the store stopped")
	require.Equal(t, putTo(s, 0, true).Status, PutOK)
	assert.Error(t, s.Close(), "Close is silent about the checkpoint")
	disk.full.Store(false)
	s = started(t, opts)
	q := s.Queue([]byte("T"), 0)
	assert.True(t, q != nil && q.Max() == 2, "records are missing after the start")
	await.Until(t, "an acceptance", func() bool { return putTo(s, 0, false).OK() })
}

// sharedDisk has 500 GiB, most of which other programs use.
type sharedDisk struct {
	region.FS
	free atomic.Int64
}

func (d *sharedDisk) Space() (region.Space, error) {
	free := d.free.Load()
	return region.Space{Used: 500<<30 - free, Free: free}, nil
}

func TestStore_AmpleFreeSpace_SuspendsTheRatios(t *testing.T) {
	t.Parallel()
	const gib = 1 << 30
	for name, c := range map[string]struct {
		ample, free, other int64
		deletes, rejects   bool
	}{
		"a small store is left alone at 92 percent":   {ample: 10 * gib, free: 40 * gib},
		"ratios that were set apply":                  {free: 40 * gib, deletes: true, rejects: true},
		"they apply with little free space":           {ample: 10 * gib, free: 9 * gib, deletes: true, rejects: true},
		"they apply to a store above the free space":  {ample: 10 * gib, free: 40 * gib, other: 41 * gib, deletes: true, rejects: true},
		"deletion begins before sends are rejected":   {ample: 10 * gib, free: 10*gib - 1000, deletes: true},
		"a large store is left alone below the ratio": {ample: 10 * gib, free: 100 * gib, other: 400 * gib},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			disk, opts := &sharedDisk{FS: region.NewMemory()}, quietOptions("")
			disk.free.Store(c.free)
			opts.FS, opts.Retention = disk, DefaultRetention()
			opts.Retention.AmpleFreeBytes = c.ample
			s := require.Value(Open(opts))(t) // not started, so that the test runs each round of retention
			t.Cleanup(func() { assert.NoError(t, s.Close()) })
			s.SetOtherBytes(c.other)
			for s.LogEnd() < 3*s.CommitLogFileSize() {
				require.Equal(t, putTo(s, 0, true).Status, PutOK)
			}
			require.NoError(t, s.flush())

			s.checkSpace()
			assert.Equal(t, !putTo(s, 0, false).OK(), c.rejects)
			s.deleteExpired()
			assert.Equal(t, s.MinCommitLogOffset() > 0, c.deletes)
		})
	}
}
