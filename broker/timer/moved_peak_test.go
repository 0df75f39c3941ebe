package timer_test

import (
	"context"
	"runtime"
	"strconv"
	"testing"

	"github.com/wheelmq/wheelmq/broker/timer"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

const peakMessages = 4000

// movedPeak sends messages that are due at one instant, and moves all but every stays-th of them a minute later. It returns
// the most removals that the sweep has held.
func (l *lab) movedPeak(dueMs int64, stays int) (remembered int) {
	l.t.Helper()
	l.inOrder, l.saveMs = false, 1_000_000
	l.openUntilTheEnd()
	for i := range peakMessages {
		l.send("T", strconv.Itoa(i), at(dueMs))
	}
	l.settle()
	visited := 0
	_, err := l.service.Sweep(context.Background(), timer.Sweep{
		ToMs: dueMs + 1, Wants: func(int64) bool { return true },
		Visit: func(m *timer.Swept) error {
			visited++
			remembered = max(remembered, m.Remembered())
			if visited%stays == 0 {
				return nil
			}
			return m.Replace(timer.Replacement{Due: &message.Due{Ms: dueMs + 60_000, Wall: m.ID.Wall}})
		},
	})
	require.NoError(l.t, err)
	l.settle()
	return remembered
}

func TestSweep_DoesNotRememberWhatItHasReplaced(t *testing.T) {
	t.Parallel()
	assert.AtMost(t, newLabIn(t).movedPeak(startMs+hour, 100), 2, "the sweep held this many removals")
}

// Each page once read all removals and copied all entries of its second, which shows in the bytes allocated.
func TestService_List_SmallPagesDoNotMultiplyTheCostOfRemovals(t *testing.T) {
	l := newLabIn(t)
	l.movedPeak(startMs+hour, 2)
	allocated := func(page int) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		listed := 0
		for range l.service.List(0).PagesOf(page).All() {
			listed++
		}
		runtime.ReadMemStats(&after)
		require.Equal(t, listed, peakMessages)
		return after.TotalAlloc - before.TotalAlloc
	}
	one := allocated(peakMessages)
	assert.AtMost(t, allocated(peakMessages/100), 2*one, "bytes for a hundred pages")
}

func TestService_LoadsOnlyWhatStaysOfAMovedPeak(t *testing.T) {
	t.Parallel()
	for name, dueMs := range map[string]int64{"near": startMs + hour, "far": startMs + 5*hour} {
		t.Run(name, func(t *testing.T) {
			const stays = 100
			l := newLabIn(t)
			l.movedPeak(dueMs, stays)
			l.reopen()
			l.service.SurveyAll()
			l.clock.Set(dueMs - 1000)
			l.await("the second is loaded", func() bool { return l.service.LoadedRoom() > 0 })
			assert.AtMost(t, l.service.LoadedRoom(), 2*peakMessages/stays, "the second has room for this many entries")
			for _, step := range [][2]int64{{dueMs, peakMessages / stays}, {dueMs + 60_000, peakMessages}} {
				l.clock.Set(step[0])
				l.await("the delivery", func() bool { return l.count("T") >= step[1] })
				l.settle()
				require.Equal(t, l.count("T"), step[1], "messages are delivered")
			}
		})
	}
}

func TestService_RepairsWhatStaysOfAMovedPeak(t *testing.T) {
	t.Parallel()
	const stays, dueMs = 2, startMs + 5*hour + 5000
	l := newLabIn(t)
	l.movedPeak(dueMs, stays)
	l.settleAt(dueMs - hour/2)
	l.await("the hour is sorted", l.hasRun)
	l.close()
	l.breakRecords("run", 100, 1999, 2000, 2001, 2002, 2003, 4000, 4001)
	l.inOrder = true
	l.asleep = true
	l.open()
	l.service.SurveyAll()
	l.service.Start()
	l.runOut()
	bodies := make(map[string]bool)
	for _, d := range l.read("T") {
		bodies[d.body] = true
	}
	require.Equal(t, len(bodies), peakMessages)
	assert.Equal(t, l.count("T"), peakMessages)
	l.awaitHealth(health.Degraded, "damaged")
}
