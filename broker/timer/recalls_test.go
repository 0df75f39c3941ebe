package timer_test

import (
	"context"
	"fmt"
	"strconv"
	"testing"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

// wantReported checks the number of messages that reports show as pending in T.
func (l *lab) wantReported(want int64) {
	l.t.Helper()
	l.settle()
	assert.Equal(l.t, l.service.PendingOf()["T"].Messages, want, "PendingOf")
	assert.Equal(l.t, l.service.PendingIn([]string{"T"})["T"], want, "PendingIn")
}

// recallMost sends ten messages and cancels nine of them by key. Another message stays pending for much longer.
func recallMost(t *testing.T, dueMs int64) *lab {
	l := parallelLab(t, func(l *lab) { l.inOrder = false })
	l.send("T", "later", at(startMs+300*hour), key("later"))
	for i := range 10 {
		l.send("T", strconv.Itoa(i), at(startMs+dueMs), key(strconv.Itoa(i)))
	}
	for i := range 9 {
		l.send("T", "cancel", at(startMs+dueMs), cancels(strconv.Itoa(i)))
	}
	return l
}

func TestRecalls_AreNotReportedAsPending(t *testing.T) {
	t.Parallel()
	for name, due := range map[string]int64{"loaded": 2500, "near": 60_500, "in hours": 5*hour + 500, "in days": 60*hour + 500} {
		t.Run(name, func(t *testing.T) {
			l := recallMost(t, due)
			l.wantReported(2)
			assert.Equal(t, l.service.PendingOf()["T"].Stored, 11)
			assert.Equal(t, l.service.Held(), 11, "a drain relies on no estimate")
			l.reopen()
			l.wantReported(2)
			l.settleAt(startMs + due + 1000)
			assert.Equal(t, l.bodies("T"), fmt.Sprintf("9+%d ", due+1000))
			l.wantReported(1)
			l.reopen()
			l.wantReported(1)
		})
	}
}

func TestRecalls_Estimate(t *testing.T) {
	t.Parallel()
	const due = 60_500
	t.Run("a repeated cancel counts once", func(t *testing.T) {
		l := recallMost(t, due)
		l.send("T", "cancel", at(startMs+due), cancels("3"))
		l.wantReported(2)
	})
	t.Run("a cancel without a message counts until its hour ends", func(t *testing.T) {
		l := recallMost(t, due)
		l.send("T", "cancel", at(startMs+due), cancels("unknown"))
		l.wantReported(1)
		l.settleAt(startMs + due + hour)
		l.wantReported(1)
	})
	t.Run("a cancel in an empty topic hides no later message", func(t *testing.T) {
		l := parallelLab(t)
		l.send("T", "cancel", at(startMs+due), cancels("unknown"))
		l.send("T", "a", at(startMs+due), key("a"))
		l.wantReported(1)
	})
	t.Run("a cancel hides no retry, because a closed lane waits for its retries", func(t *testing.T) {
		const retries = "%RETRY%G"
		l := parallelLab(t)
		for _, p := range []property{key("a"), cancels("unknown")} {
			props := encoded([]property{at(startMs + due), p})
			l.put(&message.Record{Topic: retries, Body: []byte("x"), Properties: props, TimedRetry: true}, appender.FromClient)
		}
		l.send("T", "a", at(startMs+due), key("a"))
		l.wantReported(1)
		assert.Equal(t, l.service.PendingIn([]string{retries})[retries], 1)
	})
	t.Run("with several broker groups, only a recall by handle counts", func(t *testing.T) {
		l := parallelLab(t, func(l *lab) { l.shared = true })
		l.send("T", "a", at(startMs+due), key("a"))
		l.send("T", "b", at(startMs+due), key("b"))
		l.send("T", "cancel", at(startMs+due), key("own"), cancels("of another group"))
		l.wantReported(2)
		l.send("T", "recall", at(startMs+due), key("a"), cancels("a"))
		l.wantReported(1)
	})
	t.Run("a cancel follows a rescheduled message to its hour", func(t *testing.T) {
		l := recallMost(t, due)
		_, err := l.service.Reschedule(context.Background(), l.idOf("9"), startMs+5*hour)
		require.NoError(t, err)
		l.send("T", "cancel", at(startMs+due), cancels("9"))
		l.settleAt(startMs + 3*hour)
		l.wantReported(1)
	})
}

func TestRecalls_File(t *testing.T) {
	t.Parallel()
	const file = "timer/recalls.json"
	for name, c := range map[string]struct {
		harm func(l *lab) error
		want int64
	}{
		"a corrupt file only raises the count": {func(l *lab) error { return l.disk.WriteFile(file, []byte("{")) }, 11},
		"a missing file only raises the count": {func(l *lab) error { return l.disk.Remove(file) }, 11},
		"a rebuild counts each cancel once":    {func(l *lab) error { return l.disk.Remove("timer/checkpoint") }, 2},
	} {
		t.Run(name, func(t *testing.T) {
			l := recallMost(t, 60_500)
			l.settleAndClose()
			require.NoError(t, c.harm(l))
			l.open()
			l.wantReported(c.want)
		})
	}
}

func TestRecalls_CountOnceAfterAnOlderCheckpoint(t *testing.T) {
	const file, due = "timer/checkpoint", startMs + 60_500
	l := parallelLab(t, func(l *lab) { l.inOrder = false })
	for i := range 5 {
		l.send("T", strconv.Itoa(i), at(due), key(strconv.Itoa(i)))
	}
	l.settleAndClose()
	older := require.Value(l.disk.ReadFile(file))(t)
	l.open()
	l.send("T", "cancel", at(due), cancels("0"))
	l.settleAndClose()
	require.NoError(t, l.disk.WriteFile(file, older))
	l.open()
	l.wantReported(4)
}
