package server

import (
	"context"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestCall(t *testing.T) {
	t.Parallel()
	conns := make(chan remoting.Conn, 1)
	routes := []remoting.Route{{Code: 1, Handler: func(ex *remoting.Exchange) error {
		conns <- ex.Conn
		return nil
	}}}
	s := start(t, Options{}, routes)
	c := dial(t, s)
	c.send(request(1, 1, 0, nil))
	c.mustReceive()
	conn := <-conns
	type result struct {
		cmd *remoting.Command
		err error
	}
	results := make(chan result, 1)
	call := func(ctx context.Context) {
		cmd, err := s.Call(ctx, conn, 307, nil, []byte("q"))
		results <- result{cmd, err}
	}

	go call(context.Background())
	asked := c.mustReceive()
	require.True(t, asked.Code == 307 && !asked.IsResponse() && !asked.IsOneway(), "asked %d with flag %d", asked.Code, asked.Flag)
	c.send(request(0, 424242, remoting.FlagResponse, nil))
	c.send(request(0, asked.Opaque, remoting.FlagResponse, []byte("a")))
	if got := <-results; got.err != nil || string(got.cmd.Body) != "a" {
		t.Fatalf("got %+v", got)
	}

	ctx, cancel := context.WithCancel(context.Background())
	go call(ctx)
	c.mustReceive()
	cancel()
	got := <-results
	require.ErrorIs(t, got.err, context.Canceled, "cancelled call")

	go call(context.Background())
	c.mustReceive()
	_ = c.Close()
	got = <-results
	require.ErrorIs(t, got.err, ErrClosed, "call of a client that went")
}
