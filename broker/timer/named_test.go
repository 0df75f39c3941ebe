package timer_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
)

// maxNames is the timerMaxNames of a lab.
const maxNames = 20

func name(k string) property { return property{"WMQ_TIMER_KEY", k} }

func repeats(rule string) property { return property{"WMQ_REPEAT", rule} }

// named returns a named timer of topic T, or the zero value.
func (l *lab) named(k string) timer.Named {
	return append(slices.Collect(l.service.Names("T", k)), timer.Named{})[0]
}

// expectBy advances the clock and checks the deliveries to topic T and the number of pending messages.
func (l *lab) expectBy(ms int64, bodies string, pending int64) {
	l.t.Helper()
	(&model{lab: l}).upTo(startMs + ms)
	require.Equal(l.t, l.bodies("T"), bodies)
	require.Equal(l.t, l.service.Count(), pending)
}

func (l *lab) pause(k string, paused bool) {
	l.t.Helper()
	require.NoError(l.t, rig.Err(l.service.ChangeNamed(context.Background(), "T", k, timer.NamedChange{Paused: &paused})))
}

func TestNamed_InvalidSend_NamesTheCause(t *testing.T) {
	l := parallelLab(t)
	daily := repeats("@daily")
	for cause, props := range map[string][]property{
		"unknown time zone":   {repeats("TZ=Asia/Peking @daily")},
		"has no run":          {repeats("0 0 30 2 *")},
		"unknown property":    {daily, {"WMQ_REPEAT_COUNT", "3"}},
		"a positive integer":  {daily, {"WMQ_REPEAT_TIMES", "0"}},
		"once or skip":        {daily, {"WMQ_REPEAT_MISSED", "all"}},
		"before its next run": {daily, {"WMQ_REPEAT_UNTIL", "2020-01-01T00:00:00Z"}},
		"year 10000":          {daily, {"WMQ_REPEAT_UNTIL", "900000000000000"}},
		"need a rule":         {name("k"), {"WMQ_REPEAT_TIMES", "3"}},
		"is missing":          {{"WMQ_TIMER_CANCEL", "true"}},
		"at most 255":         {name(strings.Repeat("k", 256))},
		"delay level":         {name("k"), {"DELAY", "3"}},
		"max delay":           {name("k"), delay(1 << 50)},
		"TIMER_DEL_UNIQKEY":   {name("k"), delay(1000), cancels("U")},
		"no room":             {daily, {"filler", strings.Repeat("x", 32_300)}},
	} {
		_, err := l.trySend("T", "m", append(props, key("U"))...)
		assert.ErrorContains(t, err, "code 13:", cause)
		assert.ErrorContains(t, err, cause)
	}
	l.expectBy(0, "", 0)
}

func TestNamed_AtTheLimit_RefusesOnlyNewKeys(t *testing.T) {
	l := parallelLab(t)
	for i := range maxNames {
		l.send("T", "old", name(fmt.Sprint(i)), delay(5000))
	}
	l.settle()
	assert.ErrorContains(t, rig.Err(l.trySend("U", "m", name("0"), delay(5000))), "timerMaxNames")
	l.send("T", "now", name("0"))
	l.expectBy(1, "now+0 ", maxNames-1)
	l.send("U", "m", name("0"), delay(5000))
}

// An event loop asks for room without the service's lock. The race detector judges this test.
func TestNameFits_RunsBesideTheLoop(t *testing.T) {
	l := parallelLab(t)
	fits := make(chan bool)
	go func() { fits <- l.service.NameFits("T", "other", 2) }()
	l.send("T", "m", name("k"), delay(5000))
	l.expectBy(5001, "m+5000 ", 0)
	assert.True(t, <-fits, "the second of two names does not fit")
}

// watchedAppender calls before ahead of every write of the service.
type watchedAppender struct {
	timer.Appender
	before func()
}

// Put implements timer.Appender.
func (w watchedAppender) Put(r *message.Record, o appender.Origin, done store.Completion) (store.PutResult, bool, error) {
	w.before()
	return w.Appender.Put(r, o, done)
}

// PutGroup implements timer.Appender.
func (w watchedAppender) PutGroup(g *store.Group, done store.Completion) (int, bool, error) {
	w.before()
	return w.Appender.PutGroup(g, done)
}

func watchedLab(t *testing.T, before func(l *lab)) *lab {
	l := newLabIn(t)
	l.door = func(a timer.Appender) timer.Appender { return watchedAppender{a, func() { before(l) }} }
	l.open()
	return l
}

func TestNamed_PowerCutBeforeAnyWrite_DeliversEachRunOnce(t *testing.T) {
	t.Parallel()
	const want = "new+2000 new+4000 new+6000 "
	disks := map[*region.Memory]int64{}
	l := watchedLab(t, func(l *lab) {
		assert.NoError(t, l.store.Flush())
		disks[l.disk.Crash()] = l.clock.NowMillis()
	})
	l.send("T", "old", name("k"), repeats("@every 1s"))
	l.send("T", "new", name("k"), repeats("@every 2s"), property{"WMQ_REPEAT_TIMES", "3"})
	l.expectBy(9000, want, 0)
	l.close()
	assert.Equal(t, len(disks), 6, "writes, want one cancel, two next runs and three copies")
	expectOfEach(t, disks, want)
}

func TestNamed_SendJustBeforeTheNextRunIsStored_Wins(t *testing.T) {
	t.Parallel()
	for asks, want := range map[property]string{
		delay(2500): "old+1000 new+3500 ", delay(0): "new+1000 old+1000 ", {"WMQ_TIMER_CANCEL", "true"}: "old+1000 ",
	} {
		var sent atomic.Bool
		l := watchedLab(t, func(l *lab) {
			if !sent.Swap(true) {
				l.send("T", "new", name("k"), asks)
			}
		})
		l.send("T", "old", name("k"), repeats("@every 1s"))
		l.expectBy(9000, want, 0)
		l.close()
	}
}

func TestNamed_Recall_EndsTheSeries(t *testing.T) {
	l := parallelLab(t)
	for range 2 { // a retried send
		l.send("T", "m", key("U"), repeats("@every 5h"))
	}
	l.expectBy(0, "", 1)
	l.send("T", "0", cancels("U"), delay(5*hour))
	got := l.named("U")
	assert.Equal(t, got.Key, "", "%+v is still listed", got)
	l.expectBy(20*hour, "", 0)
}

func TestNamed_TopicRefusesAndIsDeleted(t *testing.T) {
	l := parallelLab(t)
	l.topics.Remove("gone")
	l.send("gone", "m", name("k"), repeats("@every 1s"))
	l.send("T", "m", name("k"), repeats("@every 1s"))
	l.refuse.Store(new("T"))
	l.expectBy(1050, "", 2)
	l.refuse.Store(nil)
	l.expectBy(3000, "m+1100 m+2000 m+3000 ", 1)
}

func TestNamed_PausedForYears_IsKept(t *testing.T) {
	const later = 1000 * 24 * hour
	l := parallelLab(t)
	l.send("T", "m", name("k"), delay(1000))
	l.pause("k", true)
	l.expectBy(later, "", 1)
	l.pause("k", false)
	l.expectBy(later, fmt.Sprintf("m+%d ", int64(later)), 0)
}

func TestNamed_Export_KeepsTheNextRun(t *testing.T) {
	l := parallelLab(t, func(l *lab) { l.asleep = true })
	l.send("T", "paused", name("p"), delay(1000))
	l.pause("p", true)
	l.send("T", "replaced", name("k"), delay(1000))
	l.send("T", "series", name("k"), repeats("@daily"))
	got, err := l.service.Export(func(r *message.Record) error {
		assert.Equal(t, string(r.Body), "series")
		assert.False(t, strings.Contains(string(r.Properties), "__WMQ"), "exported %q", r.Properties)
		return nil
	})
	assert.Equal(t, got, (timer.Exported{Messages: 1, Series: 1, Paused: 1}))
	assert.NoError(t, err)
}

func TestNamed_WithoutLogAndCheckpoint_IsRebuiltFromFarFiles(t *testing.T) {
	l := parallelLab(t, func(l *lab) { l.file, l.pin, l.flushMs, l.saveMs = 256<<10, true, 1_000_000, 1_000_000 })
	l.send("T", "old", name("k"), repeats("@every 90h"))
	l.send("T", "new", name("k"), repeats("@every 100h"))
	l.send("T", "ended", name("e"), repeats("@every 100h"))
	require.NoError(t, l.service.EndNamed(t.Context(), "T", "e"))
	l.settle()
	require.NoError(t, l.service.Save())
	l.fill(3 << 20)
	l.forget(1 << 20)
	l.close()
	require.NoError(t, l.disk.Remove("timer/checkpoint"))
	l.pin = false
	l.open()
	got := l.named("")
	assert.True(t, got.Key == "k", "the first timer is %+v, want k", got)
	l.expectBy(200*hour, "new+360000000 new+720000000 ", 1)
}

func TestNamed_CheckpointBeforeTheCancelRecord_KeepsTheReplacement(t *testing.T) {
	l := parallelLab(t)
	l.refuse.Store(new(message.TopicTimer))
	l.send("T", "old", name("k"), delay(1000))
	l.send("T", "new", name("k"), delay(2000))
	l.settleAndClose()
	l.refuse.Store(nil)
	l.open()
	l.expectBy(3000, "new+2000 ", 0)
}

func TestNamed_MovingTheBlockedRunOfAnEndedSeries_DoesNotReviveIt(t *testing.T) {
	l := parallelLab(t)
	l.send("T", "m", name("k"), repeats("@every 1s"))
	run := l.named("k").ID
	l.refuse.Store(new("T"))
	l.expectBy(1050, "", 2)
	l.must(l.service.EndNamed(t.Context(), "T", "k"))
	l.expectBy(1050, "", 1)
	require.Value(l.service.Reschedule(t.Context(), run, startMs+3000))(l.t)
	l.refuse.Store(nil)
	l.expectBy(6000, "m+3000 ", 0)
}

func TestNamed_PausesAfterAStepPastItsEnd(t *testing.T) {
	l := parallelLab(t, withWall)
	l.send("T", "m", name("k"), repeats("@every 1h"), property{"WMQ_REPEAT_UNTIL", fmt.Sprint(startMs + 2*hour)})
	l.wall.ahead.Store(2 * hour)
	l.pause("k", true)
	assert.True(t, l.named("k").Paused, "the series is not paused")
}

// expectOfEach starts on each disk at its time, and checks all deliveries.
func expectOfEach(t *testing.T, disks map[*region.Memory]int64, want string) {
	for disk, now := range disks {
		l := newLabIn(t)
		l.disk = disk
		l.clock.Set(now)
		l.open()
		l.expectBy(9000, want, 0)
		l.close()
	}
}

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

func TestSeries_ThatNeverRuns_IsNoticedAsLongAsItIsPutOff(t *testing.T) {
	const gapMs = 30 * 3600_000 // longer than other notices last
	l := parallelLab(t)
	now := clock.NewVirtual(0)
	l.notices.Clock = now
	for i := range int64(6) {
		l.expectBy(i*gapMs, "", min(i, 1))
		now.Set(i * gapMs)
		notices := map[string]string{}
		l.notices.AddTo(notices)
		assert.Equal(t, strings.Contains(fmt.Sprint(notices), "never runs"), i > 2, "before send %d", i)
		l.send("T", "m", name("sync"), repeats("@every 40h"))
	}
}

func TestSeries_ThatShareAnID_AreNoticed(t *testing.T) {
	for _, c := range []struct {
		body, rule string
		more       property
		noticed    bool
	}{
		{"m", "@daily", property{"traceparent", "retry"}, false},
		{"other", "@daily", name("k"), false},
		{"other", "@daily", property{"traceparent", "next"}, true},
		{"m", "@hourly", property{"traceparent", "next"}, true},
		{"m", "@daily", property{"tenant", "2"}, true},
	} {
		l := labWith(t)
		l.send("T", "m", key("A"), repeats("@daily"))
		l.send("T", c.body, key("A"), repeats(c.rule), c.more)
		notices := map[string]string{}
		l.notices.AddTo(notices)
		assert.Equal(t, strings.Contains(fmt.Sprint(notices), "its own WMQ_TIMER_KEY"), c.noticed, "%v", c)
	}
}

// Since 2007, summer time skips the hour that this line names.
func TestSeries_WhoseLaterMatchesAreAllSkipped_EndsAfterAStart(t *testing.T) {
	l := parallelLab(t, func(l *lab) { l.clock = clock.NewVirtual(time.Date(2006, 3, 12, 0, 0, 0, 0, time.UTC).UnixMilli()) })
	l.send("T", "m", name("k"), repeats("TZ=America/New_York quartz: 0 30 2 ? 3 SUN#2"))
	l.close()
	l.clock.Set(l.clock.NowMillis() + 24*hour)
	l.open()
	l.settle()
	assert.Equal(t, l.count("T"), 1)
	assert.Equal(t, l.service.Count(), 0)
}

// The send plans the run of second 1, which is delivered before the send is stored.
func TestSeries_SentAgainJustBeforeARun_DeliversItOnce(t *testing.T) {
	cron := []property{name("k"), repeats("* * * * * *")}
	for title, c := range map[string]struct {
		series    []property
		overtaken bool // by another send
	}{
		"cron":              {cron, false},
		"overtaken":         {cron, true},
		"kept":              {append(cron, keep), true},
		"anchored interval": {[]property{name("k"), repeats("@every 1s"), at(startMs + 1000)}, false},
	} {
		t.Run(title, func(t *testing.T) {
			l := parallelLab(t)
			l.send("T", "m", c.series...)
			l.settleAt(startMs + 999)
			l.stallSend.Store(new(func() {
				l.settleAt(startMs + 1000)
				if c.overtaken {
					l.send("T", "m", cron...)
				}
			}))
			l.send("T", "m", c.series...)
			l.expectBy(2500, "m+1000 m+2000 ", 1)
		})
	}
}
