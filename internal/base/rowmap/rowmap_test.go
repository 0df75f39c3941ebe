package rowmap_test

import (
	"maps"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/base/rowmap"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestMap_ActsLikeAMap(t *testing.T) {
	var m rowmap.Map[int]
	model, r := make(map[string]*int), rand.New(rand.NewPCG(1, 2))
	for i := range 2000 {
		rows := make(map[string]*int)
		for range 1 + r.IntN(5) {
			name := strconv.Itoa(r.IntN(1000))
			rows[name], model[name] = &i, &i
			if r.IntN(3) == 0 {
				rows[name] = nil
				delete(model, name)
			}
		}
		m.SetAll(rows)
		for name, want := range rows {
			if m.Get(name) != want || m.Lookup([]byte(name)) != want || m.Len() != len(model) {
				t.Fatalf("step %d: row %s or the length is wrong", i, name)
			}
		}
	}
	assert.True(t, maps.Equal(m.All(), model), "All differs from the model")
	m.Set("one", new(1))
	assert.EqualSlices(t, m.Names(func(name string) bool { return name == "one" }), []string{"one"})
	long := make([]byte, 200)
	assert.AtMost(t, testing.AllocsPerRun(10, func() { m.Lookup(long) }), 0, "allocations")
}

func TestMap_KeepsARowVisibleWhileOthersChange(t *testing.T) {
	var m rowmap.Map[int]
	m.Set("kept", new(1))
	var done atomic.Bool
	go func() {
		defer done.Store(true)
		for _, row := range []*int{new(2), nil, new(3), nil} {
			for i := range 5000 {
				m.Set(strconv.Itoa(i), row)
			}
		}
	}()
	for !done.Load() {
		require.True(t, m.Get("kept") != nil, "the row is missing")
	}
	assert.Equal(t, len(m.All()), 1, "rows")
}
