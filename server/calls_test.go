package server

import (
	"context"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestCall(t *testing.T) {
	t.Parallel()
	routes, conns := passing(codeConn, connOf)
	s := start(t, Options{}, routes)
	c := dial(t, s)
	c.call(codeConn)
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
	got := <-results
	require.True(t, got.err == nil && string(got.cmd.Body) == "a", got)

	ctx, cancel := context.WithCancel(context.Background())
	go call(ctx)
	c.mustReceive()
	cancel()
	require.ErrorIs(t, (<-results).err, context.Canceled, "cancelled call")

	go call(context.Background())
	c.mustReceive()
	_ = c.Close()
	require.ErrorIs(t, (<-results).err, ErrClosed, "call of a client that went")
}
