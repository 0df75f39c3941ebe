package timer_test

import (
	"fmt"
	"sync"
	"testing"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/disk/priority"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// leaveFree limits the disk so that it has some free bytes.
func (l *lab) leaveFree(bytes int64) {
	l.disk.SetLimit(1 << 40) // an unlimited disk reports no usage
	l.disk.SetLimit(require.Value(l.disk.Space())(l.t).Used + bytes)
}

func TestStager_HasRoomOnADiskAtItsLimit(t *testing.T) {
	l := coldLab(t, 1<<30, func(l *lab) { l.file = 1 << 20 })
	l.plain(3 << 20) // retention may delete this
	l.scatter(coldTimers)
	l.settleAndClose()
	l.asleep, l.pin = true, true
	l.open()
	l.leaveFree(10 << 20)
	limit := require.Value(l.disk.Space())(t).Ratio() + 0.001
	retention := store.Retention{ReservedMs: 72 * hour, MaxRatio: limit, ForceRatio: limit, ForceEnabled: true, WarnRatio: limit + 0.01, IntervalMs: 5}
	l.store.SetRetention(retention)
	l.dropCaches()
	l.service.Start()
	l.await("the stager", func() bool { return l.service.StagedBytes() > 0 })
	require.True(t, require.Value(l.disk.Space())(t).Ratio() > retention.WarnRatio, "the stage is too small for this test")

	l.close()
	l.open() // the limits apply before the stager has run
	l.store.SetRetention(retention)
	l.store.CheckSpace()
	assert.Equal(t, l.store.Stats().DiskFull, "")
	l.service.Start()
	l.dropCaches()
	l.settleAt(startMs + coldFromMs - 10_000)
	assert.Equal(t, l.store.MinCommitLogOffset(), 0, "the stage has caused a deletion")
	l.deliverCold(coldTimers)
	assertSequential(t, l.cache.TakeCounts())
}

func TestStager_YieldsToAFullDiskAndCopiesAgain(t *testing.T) {
	l := coldLab(t, 24<<20)
	l.scatter(coldTimers)
	l.age()
	staged := l.service.StagedBytes()
	l.leaveFree(int64(l.file)*5/4 - staged/10)
	l.await("the deletion of a run", func() bool { return l.service.StagedBytes() < staged && l.says("cannot stage") > 0 })
	assert.AtLeast(t, l.service.StagedBytes(), staged/2, "it has deleted more than necessary")
	l.leaveFree(0)
	l.await("the deletion of all runs", func() bool { return l.service.StagedBytes() == 0 })

	l.disk.SetLimit(0)
	l.await("the new copies", func() bool { return l.service.StagedBytes() >= staged })
	l.dropCaches()
	l.deliverCold(coldTimers)
	assertSequential(t, l.cache.TakeCounts())
}

// awaitYield fills the disk and waits until the stage has left it.
func (l *lab) awaitYield() {
	l.t.Helper()
	require.NotEqual(l.t, l.service.StagedBytes(), 0)
	l.leaveFree(0)
	l.await("the deletion of the files", func() bool {
		l.leaveFree(0)
		return len(require.Value(l.disk.List("timerstage"))(l.t)) == 0
	})
	l.disk.SetLimit(0)
}

func TestStager_YieldsWhileItsReadersWait(t *testing.T) {
	t.Parallel()
	t.Run("a blocked second with recalls", func(t *testing.T) {
		l := coldLab(t, 6<<20)
		for i, due := range l.scatter(300)[:100] {
			l.send("T", "0", at(due), cancels(fmt.Sprint("K", i)))
			l.plain(10 << 10)
		}
		l.settle()
		l.age()
		l.refuse.Store(new("T"))
		l.settleAt(startMs + coldFromMs + 1000)
		l.awaitYield()
	})
	t.Run("a loaded second with more recalls than the heap should hold", func(t *testing.T) {
		l := coldLab(t, 6<<20)
		due := int64(startMs + coldFromMs)
		l.send("T", "kept", at(due))
		for i := range 100 {
			l.send("T", "recalled", at(due), key(fmt.Sprint("K", i)))
			l.send("T", fmt.Sprintf("%30000d", i), at(due), cancels(fmt.Sprint("K", i)))
			l.plain(100 << 10)
		}
		l.settle()
		l.age()
		l.settleAt(due - 1000)
		l.awaitYield()
		l.store.CheckSpace()
		l.settleAt(due + 1000)
		assert.Equal(t, l.joined("T"), "kept ")
	})
	t.Run("a slow sweep", func(t *testing.T) {
		l := coldLab(t, 6<<20)
		l.scatter(300)
		l.age()
		yield := sync.OnceFunc(l.awaitYield)
		unread, err := l.service.Sweep(t.Context(), timer.Sweep{ToMs: startMs + hour, Wants: func(int64) bool { return true },
			Visit: func(*timer.Swept) error {
				yield()
				return nil
			}})
		require.NoError(t, err)
		assert.Equal(t, unread, 0)
	})
	t.Run("a peak that fills the prefetcher's memory", func(t *testing.T) {
		l := coldLab(t, 6<<20)
		for i := range 600 {
			l.send("T", fmt.Sprintf("%06d%30000s", i, ""), delay(coldFromMs))
			l.plain(40 << 10)
		}
		l.settle()
		l.age()
		l.settleAt(startMs + coldFromMs - 1)
		l.await("the limit", l.service.PrefetchPaused)
		l.awaitYield()
		l.settleAt(startMs + coldFromMs)
		l.assertInOrder("T", 600)
	})
}

func TestStager_WithoutTimersTheStageIsDeleted(t *testing.T) {
	l := coldLab(t, 6<<20)
	l.scatter(300)
	l.age()
	l.off = true
	l.reopen()
	assert.Equal(t, len(require.Value(l.disk.List("timerstage"))(t)), 0)
}

func TestStager_HealthReportsManyColdTimersWithoutCopies(t *testing.T) {
	l := coldLab(t, 1<<30, func(l *lab) { l.saveMs = 3000 })
	l.pend(11_000, func(i int) int64 { return coldFromMs + int64(i%10)*1000 })
	l.plain(300 << 10)
	l.settleAndClose()
	l.asleep = true
	l.open()
	l.leaveFree(int64(l.file))
	l.dropCaches()
	l.service.Start()
	l.awaitHealth(health.Degraded, priority.NoRoomToStage)
	l.disk.SetLimit(0)
	l.awaitHealth(health.Up, "")
}

func TestStager_AfterAStepOfTheWallClock(t *testing.T) {
	t.Parallel()
	for _, step := range []int64{-8 * hour, 8 * hour} {
		t.Run(fmt.Sprint(step/hour, " hours"), func(t *testing.T) {
			l := coldLab(t, 24<<20, withWall)
			l.wall.ahead.Store(step)
			l.settle()
			for i := range int64(coldTimers) {
				in := coldFromMs + 1 + i*7919%(coldSeconds*1000)
				topic, when := "T", delay(in)
				if i%2 == 0 {
					topic, when = "Absolute", at(startMs+step+in)
				}
				l.put(&message.Record{Topic: topic, QueueID: 2, Body: fmt.Appendf(nil, "%d %06d %1000s", in, i, ""),
					Properties: encoded([]property{when})}, appender.FromClient)
				l.plain(10 << 10)
			}
			l.settle()
			l.age()
			l.deliverCold(coldTimers / 2)
			l.assertInOrder("Absolute", coldTimers/2)
			assert.AtMost(t, l.cache.TakeCounts().Reads, coldTimers/10)
			l.settleAt(startMs + 2*coldFromMs)
			l.await("the deletion of the runs", func() bool { return l.service.StagedBytes() == 0 })
		})
	}
}

func TestStager_KeepsTheCacheSizeThatItHasLearned(t *testing.T) {
	l := coldLab(t, 1<<40)
	l.scatter(100)
	l.dropCaches()
	l.await("the eviction", func() bool { return l.service.StagedBytes() > 0 })
	// A horizon that grew with each run would leave the later rounds unstaged.
	for range 4 {
		l.scatter(10)
		end := l.store.LogEnd()
		l.plain(timer.MinHorizon + 100<<10)
		l.await("the stager", func() bool { return l.service.StagedTo() >= end-(11<<10) })
	}
}

func TestSweep_ReadsStagedCopies(t *testing.T) {
	const recalled = 500
	l := coldLab(t, 24<<20)
	dues := l.scatter(coldTimers)
	for i := range recalled {
		l.send("T", "0", at(dues[i]), cancels(fmt.Sprint("K", i)))
		l.plain(10 << 10)
	}
	l.settle()
	l.age()
	var seen int
	var last timer.ID
	unread, err := l.service.Sweep(t.Context(), timer.Sweep{ToMs: startMs + hour, Wants: func(int64) bool { return true },
		Visit: func(m *timer.Swept) error {
			assert.True(t, m.ID.Second > last.Second || m.ID.CommitLogOffset > last.CommitLogOffset, "%v came after %v", m.ID, last)
			assert.Contains(t, string(m.View.Body), fmt.Sprint(m.Due))
			seen, last = seen+1, m.ID
			return nil
		}})
	require.NoError(t, err)
	assert.Equal(t, unread, 0)
	assert.Equal(t, seen, coldTimers-recalled)
	assert.AtMost(t, l.cache.TakeCounts().Reads, coldTimers/10)
}
