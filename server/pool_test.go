package server

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestQueue_ReportsTheOldestWaitingRequest(t *testing.T) {
	t.Parallel()
	started, finish := make(chan struct{}), make(chan struct{})
	p := newPool(Pool{Workers: 1, Queue: 5}, func(*task) {
		started <- struct{}{}
		<-finish
	})
	defer p.wait()
	defer p.stop()
	var s Server
	s.pools[remoting.Query] = p
	for _, ms := range []int64{10, 20, 30} {
		p.submit(&task{received: ms})
	}
	for i, head := range []int64{20, 30, 0} {
		<-started
		want := remoting.QueueStats{Size: 2 - i, Capacity: 5, HeadReceivedMs: head}
		assert.Equal(t, s.Queue(remoting.Query), want)
		finish <- struct{}{}
	}
}
