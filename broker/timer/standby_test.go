package timer_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/fixture"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
)

// newPair returns a master, after change has seen its settings, and a standby.
func newPair(t testing.TB, change ...func(master *lab)) (master, standby *lab) {
	master = labWith(t, change...)
	standby = master.replica()
	rig.Cleanup(t, standby.close)
	return master, standby
}

func TestStandby_WithoutAMaster_WaitsAndIsHealthy(t *testing.T) {
	t.Parallel()
	master, standby := newPair(t)
	master.send("T", "a", delay(1000))
	standby.catchUp(master)
	standby.expectBy(hour, "", 1)
	standby.awaitHealth(health.Up, "")
	n, late, _ := standby.service.Overdue()
	assert.True(t, n == 0 && late == 0, "the watchdog sees %d messages %d ms late", n, late)
	standby.promote()
	standby.expectBy(hour, "a+3600000 ", 0)
}

func TestStandby_BlockedTopic_KeepsOnlyItsMessages(t *testing.T) {
	t.Parallel()
	master, standby := newPair(t)
	master.refuse.Store(new("T"))
	for _, topic := range []string{"U", "T", "U", "U"} {
		master.send(topic, "a", delay(1000))
	}
	master.expectBy(60_000, "", 1)
	standby.catchUp(master)
	standby.expectBy(60_000, "", 1)
	standby.reopen()
	standby.promote()
	standby.expectBy(60_000, "a+60000 ", 0)
	assert.Equal(t, standby.count("U"), 3)
}

// The copies outnumber what a standby keeps while it sorts and loads their hour.
func TestStandby_FailoverInAFarBurst(t *testing.T) {
	fixture.Large(t)
	t.Parallel()
	const messages = 100_000
	master, standby := newPair(t, func(l *lab) { l.inOrder, l.saveMs = false, 3000 })
	for range messages {
		master.send("T", "m", delay(5*hour))
	}
	master.settle()
	master.settleAt(startMs + 5*hour)
	standby.copyLog(master, 0, master.store.LogEnd()*9/10)
	standby.settle()
	assert.NotEqual(t, standby.service.Count(), 0)
	assert.Equal(t, standby.service.Count()+standby.count("T"), messages)
	standby.promote()
	standby.settle()
	sources := make(map[string]bool)
	for _, d := range standby.read("T") {
		_, offset, _ := strings.Cut(d.source, ":")
		sources[offset] = true
	}
	require.Equal(t, len(sources), messages)
	assert.Equal(t, standby.count("T"), messages)
}

func TestStandby_ReleasesTheLog(t *testing.T) {
	t.Parallel()
	master, standby := newPair(t)
	master.send("T", "a", delay(1500))
	master.expectBy(5000, "a+1500 ", 0)
	standby.catchUp(master)
	standby.must(standby.service.Save())
	at, pinned := standby.service.Pinned()
	assert.False(t, pinned, "the log is pinned from %d", at)
}

// The standby sees the new message first and must not wait for a cancel of the old one.
func TestStandby_MessageReplacedWhileItIsDelivered(t *testing.T) {
	t.Parallel()
	var newer message.Record
	master := watchedLab(t, func(l *lab) {
		if newer.Topic == "" {
			newer = l.send("T", "new", name("k"), delay(5000))
		}
	})
	defer master.close()
	standby := master.replica()
	defer standby.close()
	master.send("T", "old", name("k"), delay(1000))
	master.expectBy(1000, "old+1000 ", 1)
	standby.copyLog(master, 0, master.store.LogEnd()-1)
	standby.settle()
	standby.catchUp(master)
	standby.promote()
	standby.expectBy(1000, "old+1000 ", 1)
	standby.expectBy(9000, "old+1000 new+6000 ", 0)
}

func TestStandby_MessageFiledUnderAWrongWallClock_IsNotRepeated(t *testing.T) {
	t.Parallel()
	old, next := newPair(t, withWall)
	old.refuse.Store(new("T"))
	old.wall.ahead.Store(hour)
	old.settle()
	old.write(message.TopicTimer, "a", 1000)
	next.catchUp(old)
	old.rejoin(old.store.LogEnd())
	old.wall.ahead.Store(0)
	old.refuse.Store(nil)
	next.promote()
	next.expectBy(1000, "a+1000 ", 0)
	next.send("T", "b", at(startMs+2000))
	next.expectBy(2000, "a+1000 b+2000 ", 0)
	next.clock.Set(startMs + 9000)
	old.catchUp(next)
	old.promote()
	old.expectBy(2*hour, "a+1000 b+2000 ", 0)
}

// asRocketMQ makes a master that only stores what the test writes.
func asRocketMQ(master *lab) { master.off, master.file = true, 256<<10 }

// write stores a record of a timer message as RocketMQ does. A copy or a roll has the time of the enqueue.
func (l *lab) write(topic, body string, dueMs int64, more ...property) {
	l.t.Helper()
	rec := message.Record{Topic: topic, Body: []byte(body), BornTimestamp: startMs}
	if topic != message.TopicTimer {
		rec.QueueID = 2
	}
	if more != nil {
		more = append(more, property{"TIMER_DEQUEUE_MS", fmt.Sprint(l.clock.NowMillis())})
	}
	out := property{"TIMER_OUT_MS", fmt.Sprint(message.TimerOut(startMs+dueMs, 1000))}
	rec.Properties = encoded(slices.Concat(more, []property{key(body), at(startMs + dueMs), out}, realTopic))
	res, _ := l.store.Put(&rec, nil)
	l.must(appender.Refusal(res))
}

func enqueuedAt(ms int64) property { return property{"TIMER_ENQUEUE_MS", fmt.Sprint(startMs + ms)} }

func TestStandby_BehindRocketMQ_RepeatsNoCopy(t *testing.T) {
	t.Parallel()
	for _, before := range []string{"nothing", "a pass", "a restart"} {
		master, standby := newPair(t, asRocketMQ)
		for _, body := range []string{"a", "twin", "b", "twin"} {
			master.write(message.TopicTimer, body, 1000)
		}
		master.clock.Set(startMs + 1000)
		master.write("T", "b", 1000, enqueuedAt(0))
		master.write("T", "twin", 1000, enqueuedAt(0))
		master.write("%RETRY%G", "a", 1000, enqueuedAt(0))
		standby.copyLog(master, 0, master.store.LogEnd())
		if master.clock.Set(startMs + 2000); before != "nothing" {
			standby.expectBy(2000, "b+1000 twin+1000 ", 2)
		}
		if before == "a restart" {
			standby.reopen()
		}
		standby.promote()
		standby.expectBy(3000, "b+1000 twin+1000 a+2000 twin+2000 ", 0)
	}
}

func TestStandby_BehindRocketMQ_DeliversRolledMessagesOnce(t *testing.T) {
	t.Parallel()
	const dayMs, dueMs = 24 * hour, 120 * hour
	for _, firstFile := range []int64{0, 1} {
		master, standby := newPair(t, asRocketMQ)
		sentAt := []int64{0, 0, hour}
		for i, ms := range sentAt {
			master.clock.Set(startMs + ms)
			master.write(message.TopicTimer, fmt.Sprint(i), dueMs+int64(i))
			master.fill(master.file)
		}
		for roll := range int64(2) {
			for i, ms := range sentAt {
				master.clock.Set(startMs + ms + (roll+1)*2*dayMs)
				master.write(message.TopicTimer, fmt.Sprint(i), dueMs+int64(i),
					enqueuedAt(ms+roll*2*dayMs), property{"TIMER_ROLL_TIMES", fmt.Sprint(roll + 1)})
			}
		}
		standby.copyLog(master, firstFile*int64(master.file), master.store.LogEnd())
		standby.promote()
		standby.expectBy(dueMs+5000, "0+432000000 1+432000001 2+432000002 ", 0)
	}
}

func TestStandby_MessageThatTheMasterLost_IsGivenUpLoudly(t *testing.T) {
	t.Parallel()
	master, standby := newPair(t, asRocketMQ)
	master.write(message.TopicTimer, "lost", 1000)
	master.write(message.TopicTimer, "not enqueued", 1000)
	standby.copyLog(master, 0, master.store.LogEnd())
	standby.service.Follow(timer.Position{NowMs: startMs + 60_000, AbsoluteMs: startMs + 60_000, QueueOffset: 1})
	standby.expectBy(60_000, "", 1)
	assert.Contains(t, standby.errors(), "has advanced past a timer message", "the log")
	standby.promote()
	standby.expectBy(60_000, "not enqueued+60000 ", 0)
}

func TestPosition_StaysBeforeABlockedMessage(t *testing.T) {
	l := parallelLab(t)
	l.refuse.Store(new("T"))
	l.send("T", "a", delay(2000)) // TIMER_OUT_MS is a second earlier
	l.expectBy(9500, "", 1)
	want := timer.Position{NowMs: startMs + 9000, QueueOffset: 1, DelayMs: startMs + 1000, AbsoluteMs: startMs + 9000}
	assert.Equal(t, l.service.Position(), want)
}

func TestRocketMQSlave_IsToldCancelsAndReported(t *testing.T) {
	l := parallelLab(t)
	l.send("T", "a", delay(30*hour), key("A"))
	l.settle()
	l.service.NoteRocketMQSlave()
	l.awaitHealth(health.Up, "")
	end := l.store.LogEnd()
	l.must(l.service.Cancel(t.Context(), timer.ID{Second: (startMs + 30*hour - 1) / 1000}))
	l.must(l.store.Scan(end, func(v *message.View) error {
		if got, _ := message.PropertyGet(v.Properties, message.PropertyTimerDelUniqKey); string(got) != "A" {
			return fmt.Errorf("the cancel has the properties %q", v.Properties)
		}
		return nil
	}))
	l.send("T", "b", delay(49*hour))
	l.awaitHealth(health.Degraded, "lose timer messages")
	l.send("T", "c", name("k"), repeats("@every 1h"))
	l.awaitHealth(health.Degraded, "end recurring messages")
	l.expectBy(60_000, "", 2)
	l.awaitHealth(health.Up, "")
}

// BenchmarkPromote reports the time from a promotion to the delivery of one overdue second, with b.N messages
// pending over four hours.
func BenchmarkPromote(b *testing.B) {
	master, standby := newPair(b, func(l *lab) { l.inOrder, l.saveMs, l.asleep = false, 3000, true })
	for i := range int64(b.N) {
		master.send("T", "m", delay(1+i*7919%(4*hour)))
	}
	standby.copyLog(master, 0, master.store.LogEnd())
	standby.settle()
	standby.clock.Set(startMs + 1000)
	began := time.Now()
	standby.promote()
	standby.settle()
	b.ReportMetric(time.Since(began).Seconds()*1000, "ms/promotion")
	b.ReportMetric(float64(standby.count("T")), "delivered")
}

// overduePair returns a pair whose master has filed the refused message "a" under a later second than its own.
func overduePair(t *testing.T) (master, standby *lab) {
	master, standby = newPair(t, func(l *lab) { l.saveMs = 1 << 40 })
	master.refuse.Store(new("T"))
	master.send("T", "a", delay(hour))
	master.expectBy(60_000, "", 1)
	standby.catchUp(master)
	require.Value(master.service.MoveTo(t.Context(), master.idOf("a"), startMs+1500))(master.t)
	master.expectBy(61_000, "", 1)
	return master, standby
}

func TestStandby_OverdueMessageMovedAgain_FiresOnce(t *testing.T) {
	t.Parallel()
	for _, read := range []bool{false, true} {
		master, standby := overduePair(t)
		require.Value(master.service.Reschedule(t.Context(), master.idOf("a"), startMs+70_000))(master.t)
		if standby.copyLog(master, standby.store.LogEnd(), master.store.LogEnd()); read {
			standby.settle()
		}
		standby.promote()
		standby.expectBy(2*hour, "a+70000 ", 0)
	}
}

func TestStandby_OverdueMessageCancelledByTheNextMaster_StaysCancelled(t *testing.T) {
	t.Parallel()
	old, next := overduePair(t)
	next.catchUp(old)
	old.rejoin(old.store.LogEnd())
	next.refuse.Store(new("T"))
	next.promote()
	next.settle()
	next.must(next.service.Cancel(t.Context(), next.idOf("a")))
	old.catchUp(next)
	old.refuse.Store(nil)
	old.promote()
	old.expectBy(2*hour, "", 0)
}
