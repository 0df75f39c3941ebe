package store

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/store/region"
)

// fetchCounter counts the calls of Fetch.
type fetchCounter struct {
	region.Region
	fetches int
}

func (c *fetchCounter) Fetch(int, int) { c.fetches++ }

func TestPrefault_FollowsTheLog(t *testing.T) {
	t.Parallel()
	l := newCommitLog(region.NewMemory(), newMapBudget(8), 4*warmWindow)
	defer l.close()
	f := require.Value(l.roll(0))(t)
	counter := &fetchCounter{Region: f.region}
	f.region = counter
	for _, step := range []struct {
		name             string
		end, syncs, warm int64
		fetches          int
	}{
		{"the first window has single pages", 0, 0, warmWindow, 1},
		{"a request that is met already", 1, 0, warmWindow, 1},
		{"many syncs", warmWindow, 4, 2 * warmWindow, 2},
		{"few syncs", 2 * warmWindow, 3, 3 * warmWindow, 2},
	} {
		l.end.Store(step.end)
		l.syncs.Add(step.syncs)
		l.prefault()
		assert.Equal(t, l.warm.Load(), step.warm, step.name)
		assert.Equal(t, counter.fetches, step.fetches, step.name)
	}
}

func TestPrefault_GetsAheadOfLargeAppends(t *testing.T) {
	t.Parallel()
	l := newCommitLog(region.NewMemory(), newMapBudget(8), 4*warmWindow)
	defer l.close()
	_, _, err := l.reserve(warmWindow)
	require.NoError(t, err)
	for len(l.prewarm) > 0 {
		<-l.prewarm
		l.prefault()
	}
	assert.Equal(t, l.warm.Load(), 2*warmWindow)
}

// prefaultHook calls a function in the middle of a prefault.
type prefaultHook struct {
	region.Region
	during func()
}

func (h prefaultHook) Prefault(int, int) { h.during() }

func TestCut_RestartsThePreparationOfTheLog(t *testing.T) {
	t.Parallel()
	l := newCommitLog(region.NewMemory(), newMapBudget(8), 4*warmWindow)
	defer l.close()
	f := require.Value(l.roll(0))(t)
	l.prefault()
	l.end.Store(warmWindow)
	f.region = prefaultHook{f.region, func() { assert.NoError(t, l.cut(pageSize, warmWindow)) }}
	l.prefault()
	assert.True(t, l.needsPrefault(pageSize))
	assert.Equal(t, len(l.want), 1, "requests for a spare")
}
