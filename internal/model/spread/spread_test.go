package spread

import (
	"fmt"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestOffset_IsEvenAndWithinTheSpan(t *testing.T) {
	const ids, spanMs, bars = 120_000, 600_000, 60
	for _, form := range []string{"7F00000100002A9F0000%012X", "order-%d", "%d"} {
		var counts [bars]int
		for i := range ids {
			ms := Offset(fmt.Sprintf(form, i), spanMs)
			require.True(t, ms >= 0 && ms < spanMs, "%s: ID %d is moved by %d ms", form, i, ms)
			counts[ms*bars/spanMs]++
		}
		for bar, n := range counts {
			mean := ids / bars
			assert.True(t, n >= mean*9/10 && n <= mean*11/10, "%s: bar %d has %d messages, the mean is %d", form, bar, n, mean)
		}
	}
}

// Brokers of different versions must agree.
func TestOffset_IsFixed(t *testing.T) {
	got := Offset("order-17", 600_000)
	assert.True(t, got == 181_883 && got == Offset([]byte("order-17"), 600_000), got)
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{"10m", "0", "-1s", "367d", "1h 30min", "999999999999999999d", "10", "m", "007s"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		ms, err := Parse([]byte(text))
		slowMs, slowErr := Parse([]byte("+" + text))
		require.False(t, err == nil && (ms < 0 || ms > Longest.Milliseconds()), "%q is %d ms", text, ms)
		require.False(t, err == nil && slowErr == nil && ms != slowMs, "%q is %d ms, and %d ms with a sign", text, ms, slowMs)
	})
}

func TestSpan_ReachesFromZeroToALeapYear(t *testing.T) {
	for ms, valid := range map[int64]bool{-1: false, 0: true, 366 * 86_400_000: true, 366*86_400_000 + 1: false} {
		_, err := Parse(fmt.Append(nil, ms, "ms"))
		assert.Equal(t, err == nil, valid, ms)
		assert.Equal(t, By(AppendApplied(nil, []byte("WMQ_SPREAD_BY\x017\x02"), ms)) == ms, valid, ms)
	}
	assert.Equal(t, Offset("order-17", SpanFor("order-17", 1234)), 1234)
}
