package timer_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
)

// breakBodies flips a bit in the body of each timer record that matches.
func (l *lab) breakBodies(matches func(v *message.View) bool) {
	l.t.Helper()
	log := rig.Made(l.disk.Open("commitlog/00000000000000000000", 0))
	for b := log.Bytes(); ; {
		v, err := message.Parse(b)
		if err != nil {
			return
		}
		if string(v.Topic) == message.TopicTimer && matches(&v) {
			v.Body[0] ^= 1
		}
		b = b[v.Size:]
	}
}

func TestSweep_RestoresDamagedFarEntries(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		hours   int64
		expired bool
	}{"hour": {10, false}, "day": {100, false}, "hour without the log": {10, true}, "day without the log": {100, true}} {
		t.Run(name, func(t *testing.T) {
			l := parallelLab(t)
			due := startMs + c.hours*hour + 5000
			for i := range 4 {
				l.send("T", fmt.Sprint(i), at(due+1), key(fmt.Sprint("K", i)))
			}
			l.send("T", "-", at(due+1), cancels("K2"))
			l.settleAndClose()
			l.breakRecords("segment", 1, 4)
			for range 2 {
				l.open()
				l.settle()
				swept := 0
				unread, err := l.service.Sweep(t.Context(), timer.Sweep{
					ToMs: clock.Never / 2, Wants: func(int64) bool { return true }, Visit: func(*timer.Swept) error { swept++; return nil },
				})
				if swept != 3 || unread != 0 || err != nil {
					t.Fatalf("swept %d messages, %d unread: %v", swept, unread, err)
				}
				l.close()
			}
			if c.expired { // the log can no longer supply the message
				l.breakBodies(func(v *message.View) bool { return string(v.Body) == "1" })
			}
			l.open()
			l.runOut()
			assert.EqualSlices(t, slices.Sorted(strings.FieldsSeq(l.joined("T"))), []string{"0", "1", "3"})
		})
	}
}

func TestCancel_HoldsWithADamagedBody(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ahead   int64
		rebuilt bool
	}{"near": {5000, false}, "near, rebuilt": {5000, true}, "far, rebuilt": {10 * hour, true}} {
		t.Run(name, func(t *testing.T) {
			l := parallelLab(t)
			due := startMs + c.ahead
			l.send("T", "keep", at(due+1), key("A"))
			l.send("T", "recalled", at(due+2), key("B"))
			cancelled := l.send("T", "cancelled", at(due+3), key("C"))
			l.send("T", "-", at(due+2), cancels("B"))
			l.settle()
			require.NoError(t, l.service.Cancel(t.Context(), l.idOf("cancelled")))
			l.settleAndClose()
			l.breakBodies(func(v *message.View) bool { return v.CommitLogOffset > cancelled.CommitLogOffset })
			if c.rebuilt {
				require.NoError(t, l.disk.Remove("timer"))
			}
			l.open()
			l.runOut()
			assert.Equal(t, l.bodies("T"), fmt.Sprintf("keep+%d ", c.ahead+1), "delivered")
		})
	}
}

func TestNamed_DamagedSeries_Ends(t *testing.T) {
	l := parallelLab(t)
	l.send("T", "run", delay(2000), property{"WMQ_TIMER_KEY", "s"}, property{"WMQ_REPEAT", "@every 2s"})
	l.settleAndClose()
	l.breakBodies(func(*message.View) bool { return true })
	l.open()
	l.runOut()
	assert.True(t, l.service.NameFits("T", "other", 1), "the series keeps its name")
}
