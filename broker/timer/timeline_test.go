package timer_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// withWall gives a lab a wall clock that starts equal to its message clock.
func withWall(l *lab) { l.wall, l.inOrder = &walled{Virtual: l.clock}, false }

// TestService_StepsOfTheWall has relative delays keep their length and absolute instants follow the
// wall, over restarts too.
func TestService_StepsOfTheWall(t *testing.T) {
	t.Parallel()
	for _, step := range []time.Duration{time.Minute, -time.Minute, 24 * time.Hour, -24 * time.Hour} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprintf("step %v, restart %v", step, restart), func(t *testing.T) {
				l := parallelLab(t, withWall)
				l.send("Before", "relative", delay(10_000))
				l.send("Absolute", "before", at(startMs+10_000))
				l.send("Absolute", "far", at(startMs+3_000_000))
				l.settleAt(startMs + 3000)
				l.wall.ahead.Store(step.Milliseconds())
				l.settleAt(startMs + 3600)
				if restart {
					l.reopen()
				}
				l.send("After", "relative", delay(10_000))
				l.settleAt(startMs + 4000)
				// One second ahead of the wall clock.
				l.send("Absolute", "after", at(startMs+5000+step.Milliseconds()))
				l.settleAt(startMs + 4999)
				if n := l.count("Absolute"); step < 0 && n > 0 || step > 0 && n < 1 {
					t.Errorf("a second early %s", l.bodies("Absolute"))
				}
				l.settleAt(startMs + 5000)
				l.settleAt(startMs + 9999)
				assert.Equal(t, l.count("Before"), 0, "a delay became shorter")
				l.settleAt(startMs + 10_000)
				l.settleAt(startMs + 13_599)
				assert.Equal(t, l.count("After"), 0, "a delay after the step became shorter")
				l.settleAt(startMs + 13_600)
				assert.Equal(t, l.count("Before"), 1, "a delay became longer")
				assert.Equal(t, l.count("After"), 1, "a delay became longer")
				if step < 0 {
					assert.Equal(t, l.bodies("Absolute"), fmt.Sprintf("after+%d ", 5000+step.Milliseconds()), "after the step back")
					l.settleAt(startMs + 9999 - step.Milliseconds())
					require.Equal(t, l.count("Absolute"), 1)
					l.settleAt(startMs + 10_000 - step.Milliseconds())
				}
				l.settleAt(startMs + 3_000_000 + max(0, -step.Milliseconds()))
				require.Equal(t, l.count("Absolute"), 3)
			})
		}
	}
}

func TestService_FirstMessageAfterTheWallWasSetBack_IsOnTime(t *testing.T) {
	l := parallelLab(t, withWall)
	l.settle()
	l.wall.ahead.Store(-hourMs)
	l.send("T", "a", at(l.wall.WallMillis()+1000))
	l.expectBy(1000, fmt.Sprintf("a+%d ", 1000-hourMs), 0)
}
