package timer_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// After the last delivery, the end of its second must wake the loop and release the commit log.
func TestService_IdlePinsNothing(t *testing.T) {
	l := parallelLab(t, func(l *lab) { l.inOrder = false })
	l.send("T", "a", delay(1500))
	l.await("the message to pend", func() bool { _, pending := l.service.Pinned(); return pending })
	l.clock.Set(startMs + 1500)
	l.await("the delivery", func() bool { return l.count("T") == 1 && l.service.Delivered() == 1 })
	l.clock.Set(startMs + 60_000)
	l.await("letting go of the log", func() bool { _, pending := l.service.Pinned(); return !pending })
}

// When a topic refuses for longer than the retention time, a restart must still find the copies in other topics.
func TestService_KeepsTheCopiesThatItNeeds(t *testing.T) {
	l := parallelLab(t, func(l *lab) { l.file, l.pin, l.flushMs, l.saveMs = 256<<10, true, 1_000_000, 1_000_000 })
	for i := range 5 {
		l.send("T", fmt.Sprint(i), delay(5*3_600_000))
	}
	l.send("Busy", "x", delay(5*3_600_000))
	l.settle()
	l.fill(1 << 20)
	l.refuse.Store(new("Busy"))
	l.settleAt(startMs + 4*3_600_000)
	l.clock.Set(startMs + 5*3_600_000)
	l.await("the deliveries", func() bool { return l.count("T") == 5 })
	require.NoError(t, l.service.Save())
	l.fill(1 << 20)
	require.NoError(t, l.service.Save())
	l.forget(1 << 20)
	was := l.count("T")
	l.close()
	l.refuse.Store(nil)
	l.open()
	l.settleAt(startMs + 6*3_600_000)
	l.await("the other topic", func() bool { return l.count("Busy") == 1 })
	assert.Equal(t, l.count("T"), was)
}

// Far messages and cancels survive a year of commit log deletion, while near ones pin the log.
func TestService_OutlivesTheLog(t *testing.T) {
	const year = 365 * 86_400_000
	l := parallelLab(t, func(l *lab) { l.file, l.pin, l.flushMs, l.saveMs = 256<<10, true, 1_000_000, 1_000_000 })
	for i := range 50 {
		l.send("T", fmt.Sprint(i), at(startMs+year+10+int64(i%7)*10), key(fmt.Sprint("K", i)))
	}
	for i := range 10 {
		l.send("T", "0", at(startMs+year+1), cancels(fmt.Sprint("K", i*5)))
	}
	l.send("Later", "hours", delay(5*3_600_000))
	l.settle()
	require.NoError(t, l.service.Save())
	l.fill(3 << 20)
	l.forget(1 << 20)
	l.send("Soon", "x", delay(3_000_000))
	soon := l.store.MaxCommitLogOffset()
	// An earlier deletion round may still be running and must not find this file expired.
	l.settle()
	require.NoError(t, l.service.Save())
	l.fill(3 << 20)
	require.NoError(t, l.service.Save())
	l.forget(3 << 20)
	begin := l.store.MinCommitLogOffset()
	assert.True(t, begin < soon, "the log begins at %d: a record before %d that is due soon is gone", begin, soon)
	l.reopen()
	assert.Equal(t, l.service.Count(), 52, "messages pend")
	l.runOut()
	assert.Equal(t, l.bodies("Soon")+l.bodies("Later"), "x+3000000 hours+18000000 ", "delivered")
	var want strings.Builder
	for ms := range 7 {
		for i := ms; i < 50; i += 7 {
			if i%5 > 0 {
				fmt.Fprintf(&want, "%d+%d ", i, year+10+ms*10)
			}
		}
	}
	assert.Equal(t, l.bodies("T"), want.String(), "delivered")
}
