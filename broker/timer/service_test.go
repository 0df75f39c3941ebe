package timer_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
)

func TestService_DeliversAtTheDueMillisecond(t *testing.T) {
	t.Parallel()
	for _, inOrder := range []bool{false, true} {
		l := labWith(t, func(l *lab) { l.inOrder = inOrder })
		rec := l.send("T", "a", delay(1234), property{"TAGS", "TagA"})
		next := l.settle()
		require.False(t, inOrder && next != startMs+1234, "next at +%d", next-startMs)
		l.settleAt(startMs + 1233)
		require.Equal(t, l.count("T"), 0, "delivered a millisecond early")
		l.clock.Set(startMs + 1234)
		require.Equal(t, l.settle(), math.MaxInt64)
		require.Equal(t, l.count("T"), 1)
		u, _ := l.store.Queue([]byte("T"), 2).Unit(0)
		slice := rig.Made(l.store.Record(u.CommitLogOffset, u.Size))
		v := rig.Made(message.Parse(slice.Bytes))
		for name, want := range map[string]string{
			"TAGS": "TagA", "REAL_TOPIC": "T", "REAL_QID": "2", "TIMER_OUT_MS": "1800000001000", "TIMER_DELIVER_MS": "1800000001234",
			message.PropertySource: fmt.Sprintf("%x:%d:0", l.store.Epoch(), rec.CommitLogOffset),
		} {
			got, _ := message.PropertyGet(v.Properties, name)
			assert.Equal(t, string(got), want, name)
		}
		_, own := message.PropertyGet(v.Properties, message.PropertyDueMs)
		assert.False(t, own, "the copy carries this server's due instant")
		if string(v.Body) != "a" || v.StoreTimestamp != startMs+1234 || u.TagsCode != message.TagsHash([]byte("TagA")) {
			t.Errorf("%q, stored at %d, tagsCode %d", v.Body, v.StoreTimestamp, u.TagsCode)
		}
		slice.Release()
	}
}

// TestService_Order sends at instants across second borders, out of order, many at one.
func TestService_Order(t *testing.T) {
	t.Parallel()
	for _, sync := range []bool{false, true} {
		l := labWith(t, func(l *lab) { l.sync = sync })
		var want strings.Builder
		for _, ms := range []int64{2000, 999, 1000, 1001, 2001, 1000, 3500} {
			l.send("T", fmt.Sprint(ms), delay(ms))
		}
		for i := range 700 {
			l.send("T", fmt.Sprintf("many %d", i), at(startMs+4000))
		}
		for _, ms := range []int64{999, 1000, 1000, 1001, 2000, 2001, 3500} {
			fmt.Fprintf(&want, "%d+%d ", ms, ms)
		}
		for i := range 700 {
			fmt.Fprintf(&want, "many %d+4000 ", i)
		}
		l.runOut()
		assert.Equal(t, l.bodies("T"), want.String(), "sync %v: delivered", sync)
	}
}

func TestService_OverdueAfterDowntime(t *testing.T) {
	t.Parallel()
	for _, inOrder := range []bool{false, true} {
		l := labWith(t, func(l *lab) { l.inOrder = inOrder })
		for _, ms := range []int64{5_000_000, 7000, 3000, 3_000_000} {
			l.send("T", fmt.Sprint(ms), delay(ms))
		}
		l.settleAndClose()
		l.clock.Set(startMs + 86_400_000)
		l.open()
		l.settle()
		assert.Equal(t, l.bodies("T"), "3000+86400000 7000+86400000 3000000+86400000 5000000+86400000 ", "delivered")
	}
}

// A disabled service delivers nothing and keeps its pending messages.
func TestService_NotEnabled(t *testing.T) {
	l := parallelLab(t)
	l.send("T", "a", delay(1000))
	l.settleAndClose()
	l.off = true
	l.open()
	assert.Error(t, rig.Err(l.trySend("T", "b", delay(1000))), "a timer message was accepted")
	l.awaitHealth(health.Degraded, "1 pending")
	l.clock.Set(startMs + 5000)
	l.awaitHealth(health.Down, "past due by 4000 ms")
	assert.Equal(t, fmt.Sprintln(l.service.Overdue()), "1 4000 timerWheelEnable is false\n", "messages, ms, why")
	assert.Equal(t, fmt.Sprint(l.service.Pinned()), "0 true", "at, pending")
	l.close()
	require.Equal(t, l.count("T"), 0, "delivered")
	l.off = false
	l.open()
	l.settle()
	assert.Equal(t, l.count("T"), 1, "what pended is not delivered")
}
