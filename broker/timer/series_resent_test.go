package timer_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/store/region"
)

var keep = property{"WMQ_TIMER_KEEP", "true"}

// The send takes over a run that is being delivered: before the next run is stored, or before the copy is.
func TestSeries_SentAgainDuringARun_DeliversItOnceOverAnyPowerCut(t *testing.T) {
	t.Parallel()
	series := []property{name("k"), repeats("@every 1s"), {"WMQ_REPEAT_TIMES", "3"}, keep}
	for sendAt := range int32(4) {
		var writes atomic.Int32
		disks := map[*region.Memory]int64{}
		l := watchedLab(t, func(l *lab) {
			if writes.Add(1) == sendAt+1 {
				l.send("T", "m", series...)
			}
			assert.NoError(t, l.store.Flush())
			disks[l.disk.Crash()] = l.clock.NowMillis()
		})
		l.send("T", "m", series...)
		const want = "m+1000 m+2000 m+3000 "
		l.expectBy(9000, want, 0)
		l.close()
		expectOfEach(t, disks, want)
	}
}

// The standby enqueues the send before it learns that the master has delivered the run.
func TestSeries_SentAgainDuringARun_DeliversItOnceOverAnyFailover(t *testing.T) {
	t.Parallel()
	series := []property{name("k"), repeats("@every 1s"), {"WMQ_REPEAT_TIMES", "2"}, keep}
	var ends []int64
	master := watchedLab(t, func(l *lab) {
		if ends == nil {
			l.send("T", "m", series...)
		}
		ends = append(ends, l.store.LogEnd())
	})
	defer master.close()
	master.send("T", "m", series...)
	master.expectBy(1000, "m+1000 ", 1)
	for last := range ends {
		standby := newLabIn(t)
		standby.standby = true
		standby.clock.Set(master.clock.NowMillis())
		standby.open()
		for _, end := range ends[:last+1] {
			standby.copyLog(master, standby.store.LogEnd(), end)
			standby.settle()
		}
		standby.promote()
		standby.expectBy(9000, "m+1000 m+2000 ", 0)
		standby.close()
	}
}

func TestSeries_SentAgainAfterAPause_FollowsItsPolicy(t *testing.T) {
	t.Parallel()
	for policy, want := range map[string]string{"once": "new+3500 new+4500 ", "skip": "new+4500 "} {
		l := labWith(t)
		l.send("T", "old", name("k"), repeats("@every 1s"))
		l.pause("k", true)
		l.expectBy(3500, "", 1)
		l.send("T", "new", name("k"), repeats("@every 1s"), property{"WMQ_REPEAT_MISSED", policy})
		l.expectBy(5000, want, 1)
	}
}

func TestSeries_ThatNeverRuns_IsNoticedUntilItIsKept(t *testing.T) {
	l := parallelLab(t)
	for i, want := range []bool{false, false, true, true, false} {
		l.expectBy(int64(i)*4000, "", int64(min(i, 1)))
		l.send("T", "m", name("sync"), repeats("@every 6s"), property{keep[0], fmt.Sprint(i == 4)})
		notices := map[string]string{}
		l.notices.AddTo(notices)
		assert.Equal(t, strings.Contains(fmt.Sprint(notices), `"sync" of topic "T" never runs`), want, "after send %d", i)
	}
}

// Since 2007, summer time skips the hour that this line names.
func TestSeries_WhoseLaterMatchesAreAllSkipped_EndsAfterAStart(t *testing.T) {
	l := parallelLab(t, func(l *lab) { l.clock = clock.NewVirtual(time.Date(2006, 3, 12, 0, 0, 0, 0, time.UTC).UnixMilli()) })
	l.send("T", "m", name("k"), repeats("TZ=America/New_York quartz: 0 30 2 ? 3 SUN#2"))
	l.close()
	l.clock.Set(l.clock.NowMillis() + 24*hourMs)
	l.open()
	l.settle()
	assert.Equal(t, l.count("T"), 1)
	assert.Equal(t, l.service.Count(), 0)
}
