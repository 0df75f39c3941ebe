package schedule_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/disk/priority"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/pagecache"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/store"
)

const (
	coldMessages = 40
	dayMs        = 86_400_000
)

// coldLevelLab returns a lab whose messages of level 3 are sparse in the log, and not in memory.
func coldLevelLab(t *testing.T) *lab {
	l := parallelLab(t, func(l *lab) { l.cache, l.fileSize = pagecache.New(l.disk), 8<<20 })
	t.Cleanup(func() { l.cache.Stall("") })
	for i := range coldMessages {
		l.append("Cold", 3, fmt.Sprint(i))
		l.append("Plain", 0, strings.Repeat("x", 60_000))
	}
	l.settle()
	l.await("the prefault", func() bool { return l.cache.Prefaulted(store.CommitLogDir, l.store.LogEnd()) })
	require.NoError(t, l.store.Flush())
	l.cache.Evict(store.CommitLogDir, l.store.LogEnd())
	l.cache.TakeCounts()
	return l
}

func TestPrefetch_ReadsASparseLevelBeforeItIsDue(t *testing.T) {
	l := coldLevelLab(t)
	l.clock.Set(startMs + dayMs - 1000)
	var total pagecache.Counts
	l.await("the reads", func() bool {
		c := l.cache.TakeCounts()
		total.Reads, total.Bytes = total.Reads+c.Reads, total.Bytes+c.Bytes
		return total.Reads >= coldMessages
	})
	assert.Equal(t, l.count("Cold"), 0)
	l.awaitAt(dayMs, "Cold", coldMessages)
	assert.AtMost(t, total.Bytes+l.cache.TakeCounts().Bytes, coldMessages*2*4096)
}

func TestPrefetch_KeepsAMissDuringARead(t *testing.T) {
	l := coldLevelLab(t)
	l.cache.Stall(store.CommitLogDir)
	next := l.service.Prefetch(3, coldMessages, startMs+dayMs, func(miss func()) {
		l.await("a read", func() bool { return l.cache.TakeCounts().Reads > 0 })
		miss()
		l.cache.Stall("")
	})
	assert.Equal(t, next, 0, "the first unit of the next read")
}

func TestPrefetch_ALevelThatWaitsForTheDiskDelaysNoOther(t *testing.T) {
	l := coldLevelLab(t)
	l.cache.Stall(store.CommitLogDir)
	l.clock.Set(startMs + dayMs)
	l.send("Cached", 1)
	l.awaitAt(dayMs+5000, "Cached", 1)
	// The copy is readable before level 1 has confirmed it, and before level 3 has had its turn.
	l.await("only level 3 to be overdue, because of the disk", func() bool {
		messages, _, why := l.service.Overdue()
		return messages == coldMessages && why == "level 3: "+priority.SlowDisk &&
			strings.Contains(l.health.Report().Parts["schedule"].Reason, priority.SlowDisk)
	})
	assert.Equal(t, l.count("Cold"), 0)

	l.cache.Stall("")
	require.Value(l.service.Settle(await.Deadline(t)))(t)
	require.Equal(t, l.count("Cold"), coldMessages)
	for i := range coldMessages {
		u, _ := l.store.Queue([]byte("Cold"), 2).Unit(int64(i))
		assert.Equal(t, string(rig.Read(t, l.store, u).Body), fmt.Sprint(i))
	}
}
