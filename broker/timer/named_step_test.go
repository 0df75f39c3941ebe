package timer_test

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
)

func TestNamed_PausesAfterAStepPastItsEnd(t *testing.T) {
	t.Parallel()
	l := newWalledLab(t)
	defer l.close()
	l.send("T", "m", name("k"), repeats("@every 1h"), property{"WMQ_REPEAT_UNTIL", fmt.Sprint(startMs + 2*hourMs)})
	l.wall.ahead.Store(2 * hourMs)
	l.pause("k", true)
	assert.True(t, l.named("k").Paused, "the series is not paused")
}
