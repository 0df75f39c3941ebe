package conns

import (
	"cmp"
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wheelmq/wheelmq/internal/rig"
	"github.com/wheelmq/wheelmq/internal/tasks"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

func TestPool_ReplacesAConnectionByItsPolicy(t *testing.T) {
	c, addr := rig.Check(t), rig.Listen(t, func(*remoting.Exchange) error { return nil })
	for _, test := range []struct {
		policy   Policy
		answered bool
		timeouts int
		kept     bool
	}{
		{Keep, false, maxTimeouts, true}, {Redial, true, 0, true}, {Redial, true, 1, false},
		{RedialIfMute, false, maxTimeouts - 1, true}, {RedialIfMute, false, maxTimeouts, false}, {RedialIfMute, true, maxTimeouts, true},
	} {
		p := Pool{AtTimeout: test.policy}
		first := rig.Made(p.Get(t.Context(), addr, client.Dial))
		if test.answered {
			rig.Made(first.Call(t.Context(), remoting.HeartBeat, nil, nil))
		}
		for range test.timeouts {
			c.Is(rig.Err(first.judge(nil, context.DeadlineExceeded)), context.DeadlineExceeded)
		}
		p.Retain([]string{addr})
		second := rig.Made(p.Get(t.Context(), addr, client.Dial))
		c.Is(second == first, test.kept)
		p.Close()
		c.Is(second.Err(), client.ErrClosed)
		c.Is(rig.Err(p.Get(t.Context(), addr, client.Dial)), client.ErrClosed)
	}
}

func TestPool_SharesADialButNotItsCallersTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pool
		c, dials, results := rig.Check(t), 0, make(chan error)
		dial := func(ctx context.Context, _ string) (*client.Conn, error) {
			dials++
			tasks.Pause(ctx, time.Minute)
			return nil, cmp.Or(ctx.Err(), net.ErrClosed)
		}
		impatient, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for _, ctx := range []context.Context{impatient, t.Context(), t.Context()} {
			go func() { results <- rig.Err(p.Get(ctx, "server", dial)) }()
			synctest.Wait()
		}
		c.Is([]error{<-results, <-results, <-results}, []error{context.DeadlineExceeded, net.ErrClosed, net.ErrClosed})
		c.Is(dials, 2)
	})
}
