package timer_test

import (
	"sort"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store"
)

// peak is enough messages for a second to be split.
const peak = 17_000

// peakLab has a peak of topic T that is due 100 ms into a later second.
func peakLab(t *testing.T, ahead int64) *lab {
	l := parallelLab(t, func(l *lab) { l.inOrder, l.saveMs = false, 3000 })
	l.pend(peak, func(int) int64 { return ahead + 100 })
	return l
}

// deliveredBefore counts the messages of T that the log has before the last message of another topic.
func (l *lab) deliveredBefore(t *testing.T, topic string) int {
	place := func(topic string, offset int64) int64 {
		unit, _ := l.store.Queue([]byte(topic), 2).Unit(offset)
		return unit.CommitLogOffset
	}
	require.NotEqual(t, l.count(topic), 0)
	last := place(topic, l.count(topic)-1)
	return sort.Search(int(l.count("T")), func(i int) bool { return place("T", int64(i)) > last })
}

func TestPeak_DelaysNoOtherTopicAndKeepsTheOrder(t *testing.T) {
	t.Parallel()
	for name, ahead := range map[string]int64{"near": 10_000, "far": 3 * hour} {
		t.Run(name, func(t *testing.T) {
			l := peakLab(t, ahead)
			l.send("U", "c", delay(ahead+300))
			l.send("U", "a", delay(ahead+100))
			l.send("U", "cancelled", delay(ahead+100))
			l.send("U", "d", delay(ahead+1100))
			l.send("T", "last", delay(ahead+300))
			l.settle()
			l.settleAt(startMs + ahead - 1000)

			// The second is split by now.
			l.send("U", "b", delay(1200))
			l.send("T", "late", delay(1200))
			l.send("T", "cancelled too", delay(1200))
			l.settle()
			require.NoError(t, l.service.Cancel(t.Context(), l.idOf("cancelled")))
			require.NoError(t, l.service.Cancel(t.Context(), l.idOf("cancelled too")))
			l.settle()
			l.settleAt(startMs + ahead + 2000)

			assert.AtMost(t, l.deliveredBefore(t, "U"), 512, "more than one batch")
			assert.Equal(t, strings.Join(strings.Fields(l.joined("U")), ""), "abcd")
			all := l.read("T")
			require.Equal(t, len(all), peak+2)
			assert.Equal(t, all[peak].body+" "+all[peak+1].body, "late last")
		})
	}
}

func TestPeak_ItsEndPrecedesTheNextSecond(t *testing.T) {
	l := peakLab(t, 10_000)
	l.send("T", "a", delay(11_000))
	l.send("T", "b", delay(11_001))
	l.settle()
	l.settleAt(startMs + 10_999)
	l.settleAt(startMs + 11_001)
	assert.Equal(t, l.read("T")[peak].body, "a")
}

// unconfirmed withholds the confirmations of all groups, as a slow replica does.
type unconfirmed struct {
	timer.Appender
	held chan store.Completion
}

func (u unconfirmed) PutGroup(g *store.Group, done store.Completion) (int, bool, error) {
	stored, _, err := u.Appender.PutGroup(g, done)
	u.held <- done
	return stored, true, err
}

func TestPeak_LeavesRoomForOtherUnconfirmedCopies(t *testing.T) {
	held := make(chan store.Completion, peak)
	l := parallelLab(t, func(l *lab) {
		l.inOrder = false
		l.door = func(a timer.Appender) timer.Appender { return unconfirmed{a, held} }
	})
	l.pend(10_000, func(int) int64 { return 10_100 })
	l.send("U", "a", delay(11_100))
	l.settle()
	l.clock.Set(startMs + 10_100)
	l.await("the limit of unconfirmed copies", func() bool { return l.count("T") >= 8192 })
	l.clock.Set(startMs + 11_100)
	for range 4 { // the groups of one batch
		(<-held).PutDone(store.PutResult{})
	}
	l.await("the other topic's message", func() bool { return l.count("U") == 1 })
	l.await("all confirmations", func() bool {
		for len(held) > 0 {
			(<-held).PutDone(store.PutResult{})
		}
		return l.service.Delivered() == 10_001
	})
}

func TestPeak_OverdueAfterARestart(t *testing.T) {
	l := peakLab(t, 10_000)
	l.send("U", "a", delay(10_200))
	l.settleAndClose()
	l.clock.Set(startMs + 12_000)
	l.open()
	l.settle()
	assert.Equal(t, l.count("T"), peak)
	assert.AtMost(t, l.deliveredBefore(t, "U"), peak/2)
}

// The peak alone exceeds the limit of loaded messages, and outlasts the seconds that were loaded with it.
func TestPeak_DoesNotStopTheLoadingOfLaterSeconds(t *testing.T) {
	l := peakLab(t, 10_000)
	l.service.LoadAtMost(1000)
	for second := range int64(10) {
		l.send("U", "a", delay(11_500+second*1000))
	}
	l.settle()
	l.settleAt(startMs + 30_000)
	assert.Equal(t, l.count("U"), 10)
	assert.AtMost(t, l.deliveredBefore(t, "U"), peak/2)
}

func TestPeak_FailoverBetweenTwoPeaks(t *testing.T) {
	t.Parallel()
	master, standby := newPair(t, func(l *lab) { l.inOrder, l.saveMs = false, 3000 })
	for i, topic := range []string{"T", "U"} {
		for range peak / 2 {
			master.send(topic, "m", delay(10_100+int64(i)))
		}
	}
	master.send("V", "m", delay(10_200))
	master.settle()
	master.settleAt(startMs + 9000)
	master.settleAt(startMs + 10_500)
	standby.copyLog(master, 0, master.store.LogEnd()*3/4)
	standby.settle()
	assert.NotEqual(t, standby.count("U"), 0, "the peaks did not take turns")
	assert.Equal(t, standby.service.Count()+standby.count("T")+standby.count("U"), peak)
	standby.promote()
	standby.settle()
	assert.Equal(t, [3]int64{standby.count("T"), standby.count("U"), standby.count("V")}, [3]int64{peak / 2, peak / 2, 1})
}
