package ha

import (
	"math"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestPacer_CatchUp(t *testing.T) {
	t.Parallel()
	const backlog, frameTime = 10 << 30, 100 * time.Microsecond
	for growth, want := range map[float64]float64{0: 4.2, 1e4: 320, 60e6: 320, 300e6: 320} { // bytes a second: seconds
		var p pacer
		var took time.Duration
		for sent, end := int64(0), int64(backlog); sent < end && took < time.Hour; sent += nativeBatchSize {
			end = backlog + int64(growth*took.Seconds())
			took += frameTime + max(0, p.catchUp(nativeBatchSize, end, time.Unix(0, 0).Add(took)))
		}
		assert.AtMost(t, math.Abs(took.Seconds()-want), 1, "while the log grows by %g bytes a second: %v, want %g s", growth, took, want)
	}
}
