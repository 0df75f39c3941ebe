package notice

import (
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
)

func TestBoard_KeepsTheFirstNoticeAndTheLatestSubjects(t *testing.T) {
	b, table := &Board{Log: testlog.Quiet()}, make(map[string]string)
	b.Post(Namespace, "withdrawn")
	b.Withdraw(Namespace)
	b.Post(Namespace, "first")
	b.Post(Namespace, "second")
	for _, subject := range strings.Split("abcdefghijklmnopqrstuk", "") {
		b.PostAbout(EmptyTimerKey, subject, subject)
	}
	b.WithdrawAbout(EmptyTimerKey, "b")
	b.AddTo(table)
	assert.Equal(t, len(table), 1+19)
	assert.Contains(t, table["wheelmqNoticeNamespace"], `"first"`)
	assert.Contains(t, table["wheelmqNoticeEmptyTimerKey"], `"k"`)
	assert.Contains(t, table["wheelmqNoticeEmptyTimerKey1"], `"c"`)
}

func TestBoard_EndsANoticeADayAfterItsLastOccurrence(t *testing.T) {
	now := clock.NewVirtual(0)
	b := &Board{Log: testlog.Quiet(), Clock: now}
	after := func(d time.Duration) map[string]string {
		now.Set(now.NowMillis() + d.Milliseconds())
		table := make(map[string]string)
		b.AddTo(table)
		return table
	}
	for _, example := range []string{"first", "second", "third"} {
		b.Post(Namespace, example)
		b.PostAbout(EmptyTimerKey, "orders", "orders")
		assert.False(t, b.Wants(Namespace))
		table := after(24 * time.Hour)
		assert.Equal(t, len(table), 2)
		assert.Contains(t, table["wheelmqNoticeNamespace"], `"first"`)
	}
	assert.Equal(t, len(after(time.Hour)), 0)
	b.Post(Namespace, "fourth")
	assert.Contains(t, after(0)["wheelmqNoticeNamespace"], `"fourth"`)
}

func TestBoard_KeepsANoticeUntilARareCauseIsOverdue(t *testing.T) {
	const weekMs = 7 * 24 * 3600_000
	now, log := clock.NewVirtual(0), testlog.Record()
	b := &Board{Log: log.Log, Clock: now}
	listedAt := func(ms int64) int {
		now.Set(ms)
		table := make(map[string]string)
		b.AddTo(table)
		return len(table)
	}
	b.PostRecurring(EmptyTimerKey, "orders", weekMs, "orders")
	assert.Equal(t, listedAt(weekMs), 1)
	b.PostRecurring(EmptyTimerKey, "orders", weekMs, "orders")
	assert.Equal(t, listedAt(2*weekMs), 1)
	assert.Equal(t, listedAt(2*weekMs+slackMs), 0)
	assert.Equal(t, log.Logged("orders"), 1)
}
