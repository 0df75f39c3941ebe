package stats

import (
	"math/rand/v2"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestSeries_GivesTheRatesOfAPlainList(t *testing.T) {
	t.Parallel()
	const limit, period = 7, 10_000
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		var s series
		v, plain := sample{sum: 1, times: 1}, []sample{{at: -period}}
		for range 40 {
			s.push(v, limit, period)
			plain = append(plain[max(0, len(plain)+1-limit):], v)
			v.at += period
			if random.IntN(5) == 0 {
				v.sum += random.Int64N(3)
				v.times++
			}
			want := [2]Rate{between(plain[0], plain[len(plain)-1]), between(plain[len(plain)/limit], v)}
			got := [2]Rate{s.rate(), s.until(v, limit, period)}
			require.Equal(t, got, want, "%v gives %v, and %v gives %v", s, got, plain, want)
		}
	}
}

func TestSeries_OfAnIdleCounterDoesNotGrow(t *testing.T) {
	t.Parallel()
	var s series
	for hour := range int64(100) {
		s.push(sample{at: hour * dayEvery * 1000, sum: 5, times: 1}, dayKept, dayEvery*1000)
	}
	assert.AtMost(t, cap(s), 2, "it has room for this many runs")
}
