package timer_test

import (
	"fmt"
	"testing"
)

func TestNamed_PausesAfterAStepPastItsEnd(t *testing.T) {
	t.Parallel()
	l := newWalledLab(t)
	defer l.close()
	l.send("T", "m", name("k"), repeats("@every 1h"), property{"WMQ_REPEAT_UNTIL", fmt.Sprint(startMs + 2*hourMs)})
	l.wall.ahead.Store(2 * hourMs)
	l.pause("k", true)
	if !l.named("k").Paused {
		t.Error("the series is not paused")
	}
}
