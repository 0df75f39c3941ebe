package admin

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestEach(t *testing.T) {
	t.Parallel()
	var called [100]atomic.Int32
	last := int64(0)
	err := each(len(called), func(done, total int64) {
		assert.AtLeast(t, done, 1)
		assert.Equal(t, total, 100)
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

func TestRoute_PassesOverANameServerThatIsNotReady(t *testing.T) {
	notReady := rig.Listen(t, func(*remoting.Exchange) error { return remoting.Errorf(remoting.SystemError, "name server not ready") })
	ready := rig.Listen(t, func(ex *remoting.Exchange) error {
		ex.Reply.Body = []byte(`{"queueDatas":[{"brokerName":"broker-a"}]}`)
		return nil
	})
	c := New(Options{NameServers: []string{notReady, ready}, Timeout: await.Patience})
	defer c.Close()
	route := require.Value(c.Route(t.Context(), "orders"))(t)
	assert.Len(t, route.Queues, 1, route)
}
