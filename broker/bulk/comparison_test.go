package bulk_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/broker/bulk"
)

func TestComparison_OfSeveralGroupsCountsEachMessageInItsBars(t *testing.T) {
	second := func(ms, before, after int64) *bulk.Comparison {
		return &bulk.Comparison{FromMs: ms - ms%1000, StepMs: 1000, Before: []int64{before}, After: []int64{after}}
	}
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 0))
		var sum bulk.Comparison
		var times [][2]int64
		for range 3 {
			var part bulk.Comparison
			from, span := 1_900_000_000_000+r.Int64N(1<<r.IntN(36)), int64(1)<<r.IntN(36)
			for range 100 {
				before := from + r.Int64N(span)
				times = append(times, [2]int64{before, before + r.Int64N(span)})
				part.Add(second(before, 1, 0))
				part.Add(second(times[len(times)-1][1], 0, 1))
			}
			sum.Add(&part)
		}
		before, after := make([]int64, len(sum.Before)), make([]int64, len(sum.After))
		for _, pair := range times {
			before[(pair[0]-sum.FromMs)/sum.StepMs]++
			after[(pair[1]-sum.FromMs)/sum.StepMs]++
		}
		if len(before) > 60 || !slices.Equal(before, sum.Before) || !slices.Equal(after, sum.After) {
			t.Fatalf("seed %d: got %+v, want %v and %v", seed, sum, before, after)
		}
	}
}
