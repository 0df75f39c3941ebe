package conns

import (
	"cmp"
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

func TestPool_ReplacesAConnectionByItsPolicy(t *testing.T) {
	c, addr := rig.Check(t), rig.Listen(t, func(*remoting.Exchange) error { return rig.ErrFailed })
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
			c.Says(rig.Err(first.Call(t.Context(), remoting.HeartBeat, nil, nil)), rig.Failed) // a refusal is an answer
		}
		c.Is(rig.Err(first.judge(nil, context.Canceled)), context.Canceled) // no timeout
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

func TestPool_RedialOvertakesADialThatHangs(t *testing.T) {
	c, addr := rig.Check(t), rig.Listen(t, func(*remoting.Exchange) error { return nil })
	ctx, cancel := context.WithTimeout(t.Context(), await.Patience)
	defer cancel()
	for _, lateAddr := range []string{addr, "no port"} {
		p := Pool{AtTimeout: Redial}
		var quick *Conn
		var spare *client.Conn
		late, err := p.Get(ctx, addr, func(context.Context, string) (_ *client.Conn, err error) {
			quick, err = p.Get(ctx, addr, client.Dial)
			c.Must(err)
			spare, err = client.Dial(ctx, lateAddr)
			return spare, err
		})
		c.Must(err)
		c.Is(late == quick, true)
		c.Is(spare == nil || spare.Err() != nil, true)
		p.Close()
		c.Is(quick.Err(), client.ErrClosed)
	}
}

func TestPool_ALateCallerSendsNothing(t *testing.T) {
	c, addr := rig.Check(t), rig.Listen(t, func(*remoting.Exchange) error { return nil })
	late, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	var p Pool
	defer p.Close()
	rig.Made(p.Get(t.Context(), addr, func(ctx context.Context, _ string) (*client.Conn, error) {
		failed, _ := errors.AsType[*net.OpError](rig.Err(p.Get(late, addr, client.Dial)))
		c.Is(failed != nil && failed.Op == "dial", true)
		return client.Dial(ctx, addr)
	}))
	c.Is(rig.Err(p.Get(late, addr, client.Dial)), context.DeadlineExceeded)
	conn := rig.Made(p.Get(t.Context(), addr, client.Dial))
	rig.Made(conn.Exchange(t.Context(), remoting.HeartBeat, nil, nil))
	c.Is(conn.answered.Load(), true)
}

func TestLink_KeepsTurnsAndOneConnection(t *testing.T) {
	c, opened := rig.Check(t), 0
	l := Link{Opened: func(*client.Conn) { opened++ }}
	defer l.Disconnect()
	a, b := rig.Listen(t, nil), rig.Listen(t, nil)
	first := rig.Made(l.Connect(t.Context(), a))
	c.Is(rig.Made(l.Connect(t.Context(), a)) == first, true)
	c.Must(rig.Made(l.Connect(t.Context(), b)).Close())
	c.Is(first.Err(), client.ErrClosed)
	c.Must(rig.Made(l.Connect(t.Context(), b)).Err())
	c.Says(rig.Err(l.Connect(t.Context(), "no port")), "port")
	c.Is(opened, 3)
	synctest.Test(t, func(t *testing.T) {
		waitFirst, end := l.Queue()
		assert.ErrorIs(t, waitFirst(rig.Ended()), context.Canceled)
		wait, _ := l.Queue()
		brief, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		assert.ErrorIs(t, wait(brief), context.DeadlineExceeded)
		end()
		end()
		assert.NoError(t, wait(t.Context()))
	})
	c.Is(UnansweredCode(&remoting.Command{Code: remoting.ConsumerSendMsgBack}), remoting.ServiceNotAvailable)
	c.Is(UnansweredCode(&remoting.Command{Code: remoting.SendMessage}), remoting.SystemError)
}

func TestPool_ClosesEachConnectionAndALateOne(t *testing.T) {
	var p Pool
	c := rig.Check(t)
	all := []*Conn{rig.Made(p.Get(t.Context(), rig.Listen(t, nil), client.Dial)), rig.Made(p.Get(t.Context(), rig.Listen(t, nil), client.Dial))}
	late := rig.Made(p.Get(t.Context(), rig.Listen(t, nil), func(ctx context.Context, addr string) (*client.Conn, error) {
		p.Close()
		return client.Dial(ctx, addr)
	}))
	for _, conn := range append(all, late) {
		c.Is(conn.Err(), client.ErrClosed)
	}
}
