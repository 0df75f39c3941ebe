package clock_test

import (
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestRealTimer_NeverFiresBeforeItsInstant(t *testing.T) {
	t.Parallel()
	var c clock.Real
	timer := c.NewTimer()
	defer timer.Disarm()
	for i := range 50 {
		at := c.NowMillis() + int64(i%4)
		timer.Arm(at)
		await.Receive(t, "the timer fires", timer.C())
		require.AtLeast(t, c.NowMillis(), at)
	}
}

func TestVirtualTimer_FiresOnlyWhenTheClockIsMoved(t *testing.T) {
	t.Parallel()
	v := clock.NewVirtual(1_000)
	timer := v.NewTimer()

	timer.Arm(1_500)
	at, armed := v.Next()
	require.True(t, armed && at == 1_500, "Next() = %d, %v, want 1500, true", at, armed)
	v.Set(1_499)
	require.False(t, fired(timer), "fired one millisecond early")
	v.Set(1_500)
	require.True(t, fired(timer), "did not fire at its instant")

	timer.Arm(1_400)
	require.True(t, fired(timer), "an instant in the past did not fire at once")

	timer.Arm(1_600)
	timer.Disarm()
	v.Set(2_000)
	require.False(t, fired(timer), "fired after Disarm")
}

func fired(timer clock.Timer) bool {
	select {
	case <-timer.C():
		return true
	default:
		return false
	}
}
