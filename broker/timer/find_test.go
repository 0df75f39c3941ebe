package timer_test

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
)

const findDayMs = 86_400_000

func newFinderLab(t *testing.T) (*lab, *timer.Finder) {
	l := labWith(t, func(l *lab) { l.indexed = true })
	f := timer.NewFinder(l.service)
	f.Start()
	t.Cleanup(func() { assert.NoError(t, f.Close()) })
	return l, f
}

func TestFinder_FindsADueMessageWhileItsTopicRefusesIt(t *testing.T) {
	l, f := newFinderLab(t)
	expect := func(k string, names bool, want int) {
		t.Helper()
		assert.Equal(t, len(rig.Made(f.ByKey(t.Context(), k, names)).Timers), want, k)
	}
	l.refuse.Store(new("Busy"))
	l.send("Busy", "a", delay(1000), key("refused"))
	l.send("T", "b", delay(1000), key("delivered"))
	l.send("T", "c", delay(9000), key("later"), property{"WMQ_TIMER_KEY", "name"})
	l.settleAt(startMs + 5000)
	expect("refused", false, 1)
	expect("delivered", false, 0)
	expect("name", true, 1)
	expect("name", false, 0)
	l.refuse.Store(nil)
	for l.count("Busy") == 0 {
		l.settleAt(l.settle())
	}
	expect("refused", false, 0)
}

// No index leads from such a message to its cancel.
func TestFinder_ReadsTheDayOfAMessageWithoutKeys(t *testing.T) {
	l, f := newFinderLab(t)
	l.send("T", "keyless", delay(100*findDayMs))
	for n := range 200 {
		l.send("T", "other", delay(100*findDayMs+1), key(fmt.Sprint(n)))
	}
	id := l.idOf("keyless")
	for _, want := range []int{1, 0} {
		record := rig.Made(f.RecordOf(id))
		v := rig.Made(message.Parse(record))
		if found, err := f.ByRecord(t.Context(), &v); err != nil || len(found.Timers) != want || found.Slow == "" {
			t.Fatalf("%+v, %v; want %d", found, err, want)
		}
		if want == 1 {
			require.NoError(t, l.service.Cancel(t.Context(), id))
		}
	}
}
