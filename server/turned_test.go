package server

import (
	"sync"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

// outcomes are the answers that an observer hears of.
type outcomes struct {
	mu   sync.Mutex
	told []outcome
}

type outcome struct {
	request string
	code    int32
}

func (o *outcomes) NowMillis() int64 { return 0 }

func (o *outcomes) Served(route *remoting.Route, code int32, _ int64, _ bool, _ remoting.Outcome) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.told = append(o.told, outcome{route.Name, code})
}

func (o *outcomes) of(name string, code int32) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return lists.Count(o.told, func(told outcome) bool { return told == outcome{name, code} })
}

// TestTurned_IsObserved: what is refused because of load or a stop counts like what is served.
func TestTurned_IsObserved(t *testing.T) {
	t.Parallel()
	const held, inline = 1, 2
	block := make(chan struct{})
	pending := make(chan *remoting.Pending, 1)
	seen := &outcomes{}
	opts := Options{Observer: seen, RefusedAtStop: []int32{inline}, longerDrain: deadline}
	opts.Pools[remoting.Admin] = Pool{Workers: 1, Queue: 1}
	s := start(t, opts, []remoting.Route{
		{Code: held, Name: "HELD", Class: remoting.Admin, Handler: func(*remoting.Exchange) error { <-block; return nil }},
		{Code: inline, Name: "INLINE", Handler: func(ex *remoting.Exchange) error { pending <- ex.Defer(); return nil }},
	})
	c := dial(t, s)
	for i := range int32(4) {
		c.send(request(held, i, 0, nil))
	}
	await.Until(t, "the busy server's refusals are told", func() bool { return seen.of("HELD", remoting.SystemBusy) >= 2 })
	close(block)
	await.Until(t, "what was served is told", func() bool { return seen.of("HELD", remoting.SystemBusy)+seen.of("HELD", remoting.Success) == 4 })
	c.send(request(inline, 10, 0, nil))
	later := <-pending
	closed := beginClose(t, s)
	c.send(request(inline, 11, 0, nil))
	await.Until(t, "the stopping server's refusal is told", func() bool { return seen.of("INLINE", remoting.ServiceNotAvailable) == 1 })
	later.Send()
	require.NoError(t, c.Close())
	require.NoError(t, <-closed)
}
