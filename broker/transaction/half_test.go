package transaction

import (
	"testing"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/message"
)

type steppedClock struct {
	clock.Clock
	aheadMs int64
}

func (c steppedClock) WallMillis() int64 { return c.NowMillis() + c.aheadMs }

// The store timestamp is wall time, and the checks run on the message clock.
func TestHalf_TimesIgnoreStepsOfTheWallClock(t *testing.T) {
	const now, day = 1_800_000_000_000, 86_400_000
	times := Times{TimeoutMs: 6000, IntervalMs: 30_000, ReservedMs: 3 * day}
	for _, ahead := range []int64{0, 10 * day, -10 * day} {
		a := NewAdmission(times)
		a.Clock = steppedClock{clock.NewVirtual(now), ahead}
		rec := message.Record{Topic: "T", SysFlag: message.SysFlagPrepared}
		require.NoError(t, a.Hook()(&rec, appender.FromClient))
		h, err := readHalf(&message.View{Topic: []byte(rec.Topic), Properties: rec.Properties, StoreTimestamp: now + ahead})
		require.NoError(t, err)
		assert.Equal(t, h.due(&times, 0)-now, 6000)
		assert.Equal(t, h.expires(&times)-now, 3*day)
	}
}
