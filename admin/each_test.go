package admin

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

func TestEach(t *testing.T) {
	t.Parallel()
	var called [100]atomic.Int32
	last := int64(0)
	err := each(len(called), func(done, total int64) {
		if done < 1 || total != 100 {
			t.Errorf("shown %d of %d", done, total)
		}
		last = max(last, done)
	}, func(i int) error {
		called[i].Add(1)
		return nil
	})
	assert.NoError(t, err)
	assert.Equal(t, last, 100)
	for i := range called {
		assert.Equal(t, called[i].Load(), 1, "%d is called this many times", i)
	}
	broken := errors.New("broken")
	if err := each(1000, noProgress, func(i int) error {
		if i == 3 {
			return broken
		}
		return nil
	}); !errors.Is(err, broken) {
		t.Errorf("got %v", err)
	}
	assert.NoError(t, each(0, noProgress, nil))
}
