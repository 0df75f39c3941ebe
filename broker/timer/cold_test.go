package timer_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/disk/priority"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/pagecache"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

const (
	coldTimers  = 2000
	coldFromMs  = 600_000 // the first due time, from the start
	coldSeconds = 10
	// coldBytes is about what the timers' records take in the log.
	coldBytes = coldTimers * 1200
)

// withCache gives a lab a simulated page cache of a size, and a real server's way of delivering.
func withCache(bytes int64) func(*lab) {
	return func(l *lab) { l.cache, l.cacheBytes, l.inOrder = pagecache.New(l.disk), bytes, false }
}

func coldLab(t *testing.T, cacheBytes int64, more ...func(*lab)) *lab {
	l := parallelLab(t, append(more, withCache(cacheBytes))...)
	rig.Cleanup(t, func() { l.cache.Stall("") })
	return l
}

// scatter sends timers of 1 KiB with random due times to topic T, among nine times as many plain bytes. Their bodies begin with
// the due time and their number. It returns the due times.
func (l *lab) scatter(timers int) (dues []int64) {
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range timers {
		due := startMs + coldFromMs + 1 + rng.Int64N(coldSeconds*1000)
		dues = append(dues, due)
		l.put(&message.Record{Topic: "T", QueueID: 2, Body: fmt.Appendf(nil, "%d %06d %1000s", due, i, ""),
			Properties: encoded([]property{at(due), key(fmt.Sprint("K", i))})}, appender.FromClient)
		l.plain(10 << 10)
	}
	l.settle()
	l.awaitPrefault()
	return dues
}

func (l *lab) awaitPrefault() {
	l.await("the prefault", func() bool { return l.cache == nil || l.cache.Prefaulted(store.CommitLogDir, l.store.LogEnd()) })
}

// plain appends plain messages.
func (l *lab) plain(bytes int) {
	for ; bytes > 0; bytes -= 50 << 10 {
		l.put(&message.Record{Topic: "Plain", Body: make([]byte, min(bytes, 50<<10))}, appender.FromClient)
	}
}

// age lets the log grow until the stager has passed all timers, and then empties the page cache.
func (l *lab) age() {
	l.t.Helper()
	end := l.store.LogEnd()
	l.plain(int(l.cacheBytes / 2))
	l.await("the stager", func() bool { return l.service.StagedTo() >= end-(11<<10) })
	l.awaitPrefault()
	l.dropCaches()
}

func (l *lab) dropCaches() {
	require.NoError(l.t, l.store.Flush())
	l.cache.Evict(store.CommitLogDir, l.store.LogEnd())
	l.cache.Evict("timer", math.MaxInt64)
	l.wire.ahead.Add(1000) // the store trusts for half a second that a page stays in memory
	l.cache.TakeCounts()
}

// deliverCold goes through the due times and checks that topic T receives its messages in order.
func (l *lab) deliverCold(want int) {
	l.t.Helper()
	for second := range int64(coldSeconds + 5) {
		l.settleAt(max(l.clock.NowMillis(), startMs+coldFromMs+(second-4)*1000))
	}
	l.assertInOrder("T", want)
}

func (l *lab) assertInOrder(topic string, want int) {
	l.t.Helper()
	got := l.read(topic)
	require.Equal(l.t, len(got), want, "messages")
	for i := 1; i < len(got); i++ {
		require.True(l.t, got[i-1].body < got[i].body, "%.20s was delivered before %.20s", got[i-1].body, got[i].body)
	}
}

// assertSequential checks the reads for the timers of scatter. References would take a read and 5 KiB for each.
func assertSequential(t *testing.T, c pagecache.Counts) {
	t.Helper()
	assert.AtMost(t, c.Reads, coldTimers/15, "reads")
	assert.AtMost(t, c.Bytes, coldBytes*5/4, "bytes read")
}

func TestCold_TimersAreReadSequentially(t *testing.T) {
	l := coldLab(t, 24<<20)
	l.scatter(coldTimers)
	l.age()
	assert.AtMost(t, l.service.StagedBytes(), coldBytes*11/10, "bytes written")
	l.deliverCold(coldTimers)
	assertSequential(t, l.cache.TakeCounts())
	l.settleAt(startMs + 2*coldFromMs)
	l.await("the deletion of the runs", func() bool { return len(require.Value(l.disk.List("timerstage"))(t)) == 0 })
}

func TestCold_CancelsAndReschedulesAreReadSequentially(t *testing.T) {
	l := coldLab(t, 24<<20)
	dues := l.scatter(coldTimers)
	moved := l.idOf(fmt.Sprintf("%d %06d %1000s", dues[0], 0, ""))
	require.Value(l.service.Reschedule(t.Context(), moved, startMs+3*coldFromMs))(t)
	for i := 1; i < coldTimers/2; i++ {
		l.send("T", "0", at(dues[i]), cancels(fmt.Sprint("K", i)))
		l.plain(10 << 10)
	}
	l.settle()
	l.age()
	l.deliverCold(coldTimers / 2)
	assert.AtMost(t, l.cache.TakeCounts().Reads, coldTimers/10)
}

// Linux may evict a page seconds after it was read.
func TestCold_FetchedRecordsSurviveAnEviction(t *testing.T) {
	// There is no stager, because it could read the evicted records before the prefetcher looks, which then leaves them in the cache.
	l := coldLab(t, 0)
	for i := range 200 {
		l.send("T", fmt.Sprintf("%06d", i), delay(coldFromMs))
		l.plain(40 << 10)
	}
	l.settle()
	l.awaitPrefault()
	l.dropCaches()
	l.settleAt(startMs + coldFromMs - 1)
	l.await("the prefetcher", l.service.PrefetchDone)
	l.dropCaches()
	l.cache.Stall(store.CommitLogDir)
	l.settleAt(startMs + coldFromMs)
	l.cache.Stall("")
	l.assertInOrder("T", 200)
}

func TestCold_CancelsOfALoadedSecondSurviveAnEviction(t *testing.T) {
	const due = startMs + coldFromMs + 500
	l := coldLab(t, 6<<20)
	l.send("T", "recalled", at(due), key("K"))
	l.send("T", "kept", at(due), key("L"))
	l.plain(100 << 10)
	l.settle()
	l.age()
	l.settleAt(due - 1)
	l.await("the prefetcher", l.service.PrefetchDone)
	l.send("T", "0", at(due), cancels("K"))
	l.plain(300 << 10)
	l.settle()
	l.dropCaches()
	l.cache.Stall(store.CommitLogDir)
	l.settleAt(due)
	l.cache.Stall("")
	assert.Equal(t, l.joined("T"), "kept ")
}

func TestCold_ShortDelaysAreNotStaged(t *testing.T) {
	l := coldLab(t, 6<<20)
	for i := range 1000 {
		l.send("T", strings.Repeat("x", 1000), delay(2000+int64(i%2)*1000))
		l.plain(10 << 10)
	}
	l.settle()
	l.await("the stager", func() bool { return l.service.StagedTo() > l.store.LogEnd()-l.cacheBytes/2 })
	assert.Equal(t, l.service.StagedBytes(), 0)
}

func TestCold_TheStageSurvivesARestart(t *testing.T) {
	l := coldLab(t, 24<<20)
	l.scatter(coldTimers)
	l.age()
	l.reopen()
	l.dropCaches()
	l.deliverCold(coldTimers)
	assertSequential(t, l.cache.TakeCounts())
}

// What was still cached at a reboot has no copies, and gets them in one pass over the log.
func TestCold_TheRecentLogIsStagedAfterAReboot(t *testing.T) {
	l := coldLab(t, 1<<30)
	l.scatter(coldTimers)
	l.settleAndClose()
	l.asleep = true
	l.open()
	l.dropCaches()
	l.service.Start()
	l.await("the stager", func() bool { return l.service.StagedBytes() > 0 })
	assert.AtMost(t, l.cache.TakeCounts().Reads, coldTimers/8)
	l.dropCaches()
	l.deliverCold(coldTimers)
	assertSequential(t, l.cache.TakeCounts())
}

func TestCold_AnEvictionShowsThatTheCacheIsSmaller(t *testing.T) {
	l := coldLab(t, 1<<40)
	l.scatter(coldTimers)
	l.dropCaches()
	l.await("the stager", func() bool { return l.service.StagedBytes() > 0 })
}

func TestCold_NoMessageNeedsTheStage(t *testing.T) {
	t.Parallel()
	for name, harm := range map[string]func(l *lab, file string){
		"deleted":    func(l *lab, file string) { require.NoError(l.t, l.disk.Remove(file)) },
		"truncated":  func(l *lab, file string) { require.NoError(l.t, l.disk.WriteFile(file, []byte("W"))) },
		"bit errors": func(l *lab, file string) { l.flipBits(file) },
	} {
		for _, index := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, index %v", name, index), func(t *testing.T) {
				l := coldLab(t, 6<<20)
				l.scatter(300)
				l.age()
				l.close()
				files := require.Value(l.disk.List("timerstage"))(t)
				require.NotEqual(t, len(files), 0)
				for _, e := range files {
					if strings.HasSuffix(e.Name, "index") == index {
						harm(l, "timerstage/"+e.Name)
					}
				}
				l.open()
				l.deliverCold(300)
				l.awaitHealth(health.Up, "")
			})
		}
	}
}

func (l *lab) flipBits(file string) {
	b := require.Value(l.disk.ReadFile(file))(l.t)
	for i := 10; i < len(b); i += 5000 {
		b[i] ^= 1
	}
	require.NoError(l.t, l.disk.WriteFile(file, b))
}

func TestCold_OnlyTheirOwnTopicWaitsForTheDisk(t *testing.T) {
	l := coldLab(t, 0)
	l.scatter(coldTimers)
	l.settleAt(startMs + coldFromMs - 60_000)
	l.dropCaches()
	l.cache.Stall(store.CommitLogDir)
	l.plain(300 << 10)
	// The recent messages are in memory. That of topic T must still be the last of its topic.
	end := int64(startMs + coldFromMs + coldSeconds*1000)
	l.send("T", fmt.Sprint(end+500), at(end+500))
	for i := range int64(coldSeconds + 1) {
		l.send("Other", fmt.Sprintf("%02d", i), at(startMs+coldFromMs+i*1000+500))
	}
	l.awaitQuiet()
	for i := range int64(coldSeconds + 1) {
		l.clock.Set(startMs + coldFromMs + i*1000 + 500)
		l.await("the other topic's message", func() bool { return l.count("Other") == i+1 })
	}
	assert.Equal(t, l.count("T"), 0)
	_, _, why := l.service.Overdue()
	assert.Equal(t, why, priority.SlowDisk)
	l.awaitHealth(health.Degraded, priority.SlowDisk)

	l.cache.Stall("")
	l.settle()
	assert.AtMost(t, l.cache.TakeCounts().Bytes, l.store.LogEnd(), "bytes read")
	l.assertInOrder("T", coldTimers+1)
	l.awaitHealth(health.Up, "")
}

func TestCold_DowntimeIsNotBlamedOnTheDisk(t *testing.T) {
	l := coldLab(t, 0)
	l.scatter(10)
	l.settleAndClose()
	l.clock.Set(startMs + 2*coldFromMs)
	l.asleep = true
	l.open()
	l.dropCaches()
	l.cache.Stall(store.CommitLogDir)
	l.service.Start()
	l.awaitQuiet()
	late, _, why := l.service.Overdue()
	assert.NotEqual(t, late, 0)
	assert.Equal(t, why, "")
	l.clock.Set(l.clock.NowMillis() + 5000)
	_, _, why = l.service.Overdue()
	assert.Equal(t, why, priority.SlowDisk)
}

func TestCold_TheTimerFilesAreReadOffTheLoop(t *testing.T) {
	t.Parallel()
	for name, ahead := range map[string]int64{"near": coldFromMs, "far": 3 * hour} {
		t.Run(name, func(t *testing.T) {
			l := coldLab(t, 0)
			l.pend(200, func(int) int64 { return ahead })
			l.settle()
			l.settleAt(startMs + ahead - 300_000)
			l.await("the sort", l.service.Sorted)
			l.cache.Evict("timer/", math.MaxInt64)
			l.cache.TakeCounts()
			l.cache.Stall("timer/")
			l.clock.Set(startMs + ahead - 2500)
			l.await("a read", func() bool { return l.cache.TakeCounts().Reads > 0 })
			l.send("Other", "x", delay(100))
			l.clock.Set(startMs + ahead + 5000)
			l.await("the other topic's message", func() bool { return l.count("Other") == 1 })
			l.awaitHealth(health.Degraded, priority.SlowDisk)
			l.cache.Stall("")
			l.settle()
			assert.Equal(t, l.count("T"), 200)
		})
	}
}

// A peak that is larger than the cache is read as its messages are delivered, not all at once.
func TestCold_ReadAheadIsBounded(t *testing.T) {
	const messages, size = 800, 60_000
	l := coldLab(t, 0)
	for i := range messages {
		l.send("T", fmt.Sprintf("%06d%*s", i, size, ""), delay(coldFromMs))
	}
	l.settle()
	l.dropCaches()
	l.settleAt(startMs + coldFromMs - 1)
	l.await("the limit", l.service.PrefetchPaused)
	assert.AtMost(t, l.cache.TakeCounts().Bytes, priority.AheadLimit(0)*5/4)
	l.settleAt(startMs + coldFromMs)
	l.assertInOrder("T", messages)
}

func TestCold_APromotedReplicaHasItsOwnStage(t *testing.T) {
	t.Parallel()
	master := labWith(t, func(l *lab) { l.inOrder = false })
	standby := labWith(t, withCache(24<<20), func(l *lab) {
		l.clock, l.standby = master.clock, true
		// A replica adopts its master's epoch. With another one, it reads the source of every copy to verify it.
		require.NoError(t, l.disk.WriteFile(store.MetaFile, fmt.Appendf(nil, `{"epoch":%d,"units":-1}`, master.store.Epoch())))
	})
	dues := master.scatter(coldTimers)
	end := master.store.LogEnd()
	master.plain(12 << 20)
	standby.catchUp(master)
	standby.await("the stager", func() bool { return standby.service.StagedTo() >= end-(11<<10) })
	standby.dropCaches()
	master.settleAt(slices.Min(dues) + 999)
	standby.catchUp(master)
	standby.settle()
	standby.promote()
	standby.deliverCold(coldTimers)
	assertSequential(t, standby.cache.TakeCounts())
}
