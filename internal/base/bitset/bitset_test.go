package bitset

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestSetMatchesMap(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var s Set
	model := map[int64]bool{}
	for step := range 5000 {
		from := r.Int64N(200)
		to, before, delta := from+r.Int64N(100), len(model), int64(0)
		switch r.IntN(10) {
		case 0:
			delta = -s.Remove(from, to)
			maps.DeleteFunc(model, func(o int64, _ bool) bool { return o >= from && o < to })
		case 1:
			delta = -s.Keep(from, to)
			maps.DeleteFunc(model, func(o int64, _ bool) bool { return o < from || o >= to })
		default:
			if model[from] = true; s.Add(from) {
				delta = 1
			}
		}
		if int(delta) != len(model)-before || int(s.Count()) != len(model) {
			t.Fatalf("step %d: changed by %d to %d, want from %d to %d", step, delta, s.Count(), before, len(model))
		}
		for o := range int64(210) {
			require.Equal(t, s.Has(o), model[o], "step %d: Has(%d)", step, o)
		}
	}
	s.Add(1000)
	clone := s.Clone()
	s.Remove(0, 2000)
	require.True(t, clone.Has(1000))
	require.Len(t, s.Bits, 0)
}
