package archive

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/backup"
)

func withMaster(t *testing.T, run func(*lab, *server)) {
	t.Parallel()
	inLab(t, 1, func(l *lab) { run(l, l.startServer()) })
}

func (l *lab) refuse(method, dir string) {
	l.bucket.set(func() {
		l.bucket.refuses = func(m, name string) bool { return strings.Contains(method, m) && strings.HasPrefix(name, dir) }
	})
}

func (l *lab) goAway()   { l.refuse("PUT GET LIST DELETE", "") }
func (l *lab) comeBack() { l.refuse("", "") }

// passHours lets a snapshot and a cleaning happen in each.
func (l *lab) passHours(hours int) {
	for range hours {
		l.pass(snapshotMs)
		time.Sleep(time.Minute)
	}
}

func (s *server) copyDirectory() *server {
	require.NoError(s.lab, s.store.Flush())
	other := s.lab.newServer()
	require.NoError(s.lab, os.CopyFS(other.dir, os.DirFS(s.dir)))
	return other
}

func TestUploader_LosesAtMostTwoSeconds(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		for n := range 20 {
			time.Sleep(time.Duration(n*53) * time.Millisecond)
			s.send(1)
			time.Sleep(2 * time.Second)
			assert.Equal(l, require.Value(l.archive.Summarize(context.Background()))(l).LogEnd, s.store.LogEnd())
		}
	})
}

func TestUploader_StopsWhileARoundWaitsForTheFlush(t *testing.T) {
	t.Parallel()
	inLab(t, 1, func(l *lab) {
		l.configure = func(_ *server, o *store.Options) { o.FlushIntervalMs = 60_000 }
		s := l.startServer()
		s.send(3)
		time.Sleep(2 * time.Second)
		end := s.store.LogEnd()
		require.True(l, s.store.FlushedOffset() < end, "the log is already flushed")
		s.stop()
		assert.Equal(l, require.Value(l.archive.Summarize(context.Background()))(l).LogEnd, end, "the end of the uploaded log")
	})
}

func TestUploader_KeepsToItsCosts(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		time.Sleep(90 * time.Second)
		for sends, puts := range []int{60, 600} {
			l.bucket.set(func() { clear(l.bucket.requests) })
			for range 1200 {
				if time.Sleep(500 * time.Millisecond); sends > 0 {
					require.NoError(l, s.Apply(Part{Body: []byte(time.Now().String())}))
				}
			}
			l.bucket.set(func() {
				got := l.bucket.requests
				assert.True(l, got["PUT"] >= puts-1 && got["PUT"] <= puts+1 && got["GET"]+got["LIST"] <= 145 && got["LIST"] <= 12, "in ten minutes: %v", got)
			})
		}
	})
}

func TestUploader_OutlastsAnOutageAndARestart(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		l.goAway()
		s.send(100)
		time.Sleep(time.Minute)
		s.wantHealth("s behind: the bucket is out of order")
		assert.AtLeast(l, s.uploader.ageMs(), 60_000)
		s.stop()
		require.NoError(l, s.start())
		pin, _ := s.uploader.Pin()
		assert.Equal(l, pin.CommitLogOffset, 0)
		s.send(1)
		l.comeBack()
		s.sync()
		s.wantHealth("")
		pin, _ = s.uploader.Pin()
		assert.Equal(l, pin.CommitLogOffset, s.store.LogEnd())
		l.wantRestore(0, s.content())
	})
}

func TestUploader_ClosesAGapWithASnapshot(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		l.goAway()
		s.send(200)
		s.store.SetRetention(store.Retention{ForceEnabled: true, WarnRatio: 1, IntervalMs: 1000})
		_, pins := s.uploader.Pin()
		assert.False(l, pins, "the disk is fuller than diskSpaceCleanForciblyRatio")
		time.Sleep(time.Minute)
		require.AtLeast(l, s.store.MinCommitLogOffset(), 2*labFileSize)
		l.comeBack()
		time.Sleep(time.Minute)
		s.wantHealth("")
		l.wantRestore(0, s.content())
	})
}

func TestUploader_RefusesOtherStores(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		old := s.copyDirectory()
		s.send(1)
		s.sync()
		idle := s.copyDirectory()
		time.Sleep(time.Minute)
		assert.ErrorContains(l, old.start(), "an old copy")
		assert.ErrorContains(l, idle.start(), "another server is still writing")
		assert.ErrorContains(l, l.newServer().start(), "the backup of another store")
		assert.ErrorContains(l, l.newServer().prepare(false), "set backupRestore=true")
		drill := l.restored(0)
		assert.ErrorContains(l, drill.prepare(false), "another server is still writing")
		assert.NoError(l, Admit(drill.dir), "the refusal advises a start without backupTo")
		second := l.newServer()
		assert.ErrorContains(l, second.prepare(true), "another server is still writing")
		assert.ErrorContains(l, second.start(), "not finished")
		s.wantHealth("")
		assert.Len(l, l.bucket.names(claimsDir), 1)

		s.send(1)
		s.stop()
		require.Value(second.restore(0).Run(l.Context()))(l)
		require.NoError(l, second.prepare(true))
		assert.EqualSlices(l, second.stored(), s.stored())
	})
}

func TestUploader_IsOutrankedByARestoredStore(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		l.refuse("PUT", segmentsDir+string(s.uploader.writer.Load().Writer))
		next := l.newServer()
		require.NoError(l, next.prepare(true))
		require.NoError(l, next.start())
		time.Sleep(15 * time.Second)
		assert.Equal(l, s.locked(&s.outranked), 1)
		s.wantHealth("has replaced this store")
		s.kill()
		assert.ErrorContains(l, s.start(), "has replaced this store")
	})
}

func TestUploader_LeavesOneOfSeveralRestoredStores(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		s.stop()
		rivals := []*server{l.newServer(), l.newServer(), l.newServer(), l.newServer()}
		for _, r := range rivals {
			require.NoError(l, r.prepare(true))
			require.NoError(l, r.open(false))
			r.assemble()
		}
		for _, r := range rivals {
			r.uploader.Start()
		}
		time.Sleep(time.Minute)
		serving := 0
		for _, r := range rivals {
			if r.locked(&r.outranked) == 0 {
				r.wantHealth("")
				serving++
			}
		}
		assert.Equal(l, serving, 1)
	})
}

func TestUploader_YieldsItsSnapshot(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		s.send(300)
		l.pass(snapshotMs)
		for len(l.bucket.names(logDir)) == 0 {
			time.Sleep(10 * time.Millisecond)
		}
		_, err := s.source.Snapshot(s.store, 0)
		require.ErrorIs(l, err, backup.ErrBusy)
		s.uploader.Yield()
		other := require.Value(s.source.Snapshot(s.store, 0))(l)
		time.Sleep(time.Minute)
		s.wantHealth("")
		time.Sleep(time.Hour)
		s.wantHealth("snapshots are failing")
		other.Close()
		time.Sleep(5 * time.Minute)
		s.wantHealth("")
		assert.Len(l, l.bucket.names(snapshotsDir), 2)
	})
}

func TestCleaning_KeepsTheRewindAndUploadsALogFileOnce(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		s.send(100)
		l.passHours(1)
		logPieces := l.bucket.names(logDir)
		require.NoError(l, l.bucket.Put(context.Background(), filesDir+"somebody's", []byte("x")))
		next := s.promoteCopy(s.store.LogEnd())
		s.stop()
		next.sync()
		l.passHours(8)
		assert.EqualSlices(l, l.bucket.names(logDir), logPieces)
		assert.Len(l, l.bucket.names(snapshotsDir), 5, "the rewind, the grace and one before")
		assert.Len(l, l.bucket.names(filesDir+"some"), 1)
		for _, dir := range []string{linksDir, claimsDir, segmentsDir, filesDir} {
			assert.Len(l, l.bucket.names(dir+"0000000000-0000000001"), 0, dir)
		}
		l.wantRestore(l.wall.NowMillis()-labRewindMs, next.content())
		_, err := l.newServer().restore(l.wall.NowMillis() - 5*snapshotMs).Run(context.Background())
		assert.ErrorContains(l, err, "the earliest is")

		l.refuse("DELETE", "")
		l.passHours(1)
		next.wantHealth("cannot delete")
		l.comeBack()
		l.bucket.set(func() { delete(l.bucket.objects, logPieces[0]) })
		l.passHours(1)
		next.wantHealth("")
		l.wantRestore(0, next.content())
	})
}

func TestUploader_WantsTheKeyOfItsPrefix(t *testing.T) {
	t.Parallel()
	key := func(text string) *Archive {
		return &Archive{key: require.Value(readKey(fixture.File(t, "key", text)))(t)}
	}
	secret := strings.Repeat("0a", 16)
	right, saved, wrong := key(secret), key("\ufeff"+secret+"\r\n"), key(secret+"x")
	_, err := readKey(fixture.File(t, "key", "password\n"))
	assert.ErrorContains(t, err, "has 8 characters")
	inLab(t, 1, func(l *lab) {
		l.archive.key = right.key
		s := l.startServer()
		s.send(3)
		s.stop()
		l.archive = &Archive{bucket: l.bucket, key: saved.key}
		l.wantRestore(0, s.stored())
		for words, other := range map[string]*Archive{"a different key": wrong, "backupKeyFile is not set": {}} {
			l.archive = &Archive{bucket: l.bucket, key: other.key}
			assert.ErrorContains(l, s.start(), words)
			assert.ErrorContains(l, l.newServer().prepare(true), words)
		}
		for name, o := range l.bucket.objects {
			_, err := (&Archive{}).unseal(name, o.data)
			assert.ErrorIs(l, err, errUnreadable, name)
			_, err = right.unseal(name+"x", o.data)
			assert.ErrorIs(l, err, ErrDamaged, name)
		}
	})
}

func TestUploader_OfARestoredStoreIsNotOutrankedByAFailover(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		s.stop()
		s = l.newServer()
		require.NoError(l, errors.Join(s.prepare(true), s.start()))
		s.sync()
		s.stop()
		s.generation = 0 // somebody has removed the role file
		require.NoError(l, s.start())
		s.sync()
		s.stop()

		s = l.newServer()
		require.NoError(l, errors.Join(s.prepare(true), s.start()))
		s.sync()
		s.promoteCopy(s.store.LogEnd()).sync()
		time.Sleep(time.Minute)
		s.wantHealth("a later master")
		assert.Equal(l, s.locked(&s.outranked), 0)
	})
}

func TestCleaning_DistrustsAWallClockThatIsAhead(t *testing.T) {
	t.Parallel()
	inLab(t, 1, func(l *lab) {
		l.wall, l.wallJumps = clock.NewVirtual(time.Now().UnixMilli()), true
		l.startServer()
		l.passHours(8)
		assert.Len(l, l.bucket.names(snapshotsDir), 9)
	})
}

func TestCleaning_ThatFailsHalfwayListsNoLostTime(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		s.send(1)
		s.sync()
		l.pass(1)
		s.promoteCopy(0).sync() // which lacks the message, so no later link leads to the first snapshot
		l.refuse("DELETE", snapshotsDir)
		l.passHours(6)
		ctx := context.Background()
		fromMs := require.Value(l.archive.Summarize(ctx))(l).FromMs
		l.restored(fromMs)
		_, _, err := require.Value(l.archive.catalog(ctx))(l).choose(ctx, 1)
		assert.ErrorContains(l, err, "the earliest is that of "+timeText(fromMs))
	})
}

func TestStart_NamesTheWayOutWithoutASnapshot(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		s.stop()
		require.NoError(l, l.bucket.Delete(context.Background(), l.bucket.names(snapshotsDir)[0]))
		assert.ErrorContains(l, l.newServer().prepare(true), "a new prefix")
	})
}

func TestUploader_FollowsAClosedWriterWhenTheEpochsBeginAgain(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		s.send(1)
		behind := s.promoteCopy(0)
		behind.kill()
		last := s.promoteCopy(s.store.LogEnd())
		s.kill()
		last.sync()
		s.grouped, behind.grouped, behind.epoch = true, true, 0
		assert.ErrorContains(l, s.start(), "a later master", "beside that master")
		last.stop()
		assert.ErrorContains(l, behind.start(), "a later master", "without the last message")
		s.grouped = false
		assert.ErrorContains(l, s.start(), "a later master", "outside the group")
		s.grouped = true
		require.NoError(l, s.start())
		s.send(1)
		s.sync()
		l.wantRestore(0, s.content())
	})
}

func TestPace_SlowsOnlyTheSnapshotOfABusyMaster(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		p := &packing{writer: s.uploader.writer.Load(), ctx: l.Context()}
		p.packer.begin(nil)
		pausesMs := func(copied int64) int64 {
			began := time.Now()
			for p.copied = copied; p.copied < copied+2*paceBytes; {
				require.NoError(l, p.pace(chunkSize/4))
			}
			return time.Since(began).Milliseconds()
		}
		s.send(100)
		assert.Equal(l, pausesMs(0), 0, "behind the log")
		assert.Equal(l, pausesMs(1<<30), 2*paceMs)
		assert.Equal(l, pausesMs(hurryBytes), 2*hurryMs)
		time.Sleep(time.Second)
		assert.Equal(l, pausesMs(1<<30), 0, "idle")
	})
}

func TestUploader_StopsRightAfterAnOutageInWhichItWasReplaced(t *testing.T) {
	for _, outage := range []time.Duration{40 * time.Second, 43 * time.Second} {
		t.Run(outage.String(), func(t *testing.T) {
			withMaster(t, func(l *lab, s *server) {
				w := s.uploader.writer.Load()
				l.goAway()
				time.Sleep(outage)
				l.comeBack()
				require.NoError(l, w.opts.Archive.putJSON(w.ctx, nameOf(stopsDir, w.Writer), w.Writer))
				time.Sleep(2 * time.Second)
				assert.ErrorIs(l, context.Cause(w.ctx), errStopped)
			})
		})
	}
}
