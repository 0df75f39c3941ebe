package timer

import (
	"math/rand/v2"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestOffsetSet_AgreesWithAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var set offsetSet
	model := make(map[int64]bool)
	for range 20_000 {
		offset := random.Int64N(3)<<40 + random.Int64N(3)<<offsetBits + random.Int64N(8) + 1<<offsetBits - 4
		require.Equal(t, set.has(offset), model[offset])
		model[offset] = random.IntN(2) == 0
		if model[offset] {
			set.add(offset)
		} else {
			set.remove(offset)
		}
	}
	for offset := range model {
		set.remove(offset)
	}
	assert.Equal(t, len(set), 0, "%v is left", set)
}
