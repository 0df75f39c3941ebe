package client

import (
	"context"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestClose_ResetsOnlyAfterATimeout(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	for _, timedOut := range []bool{false, true} {
		c, err := Dial(t.Context(), l.Addr().String())
		require.NoError(t, err)
		server, err := l.Accept()
		require.NoError(t, err)
		defer server.Close()
		if timedOut {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
			_, _ = c.Call(ctx, remoting.RegisterBroker, nil, nil)
			cancel()
		}
		_ = c.Close()
		if _, err := io.ReadAll(server); errors.Is(err, syscall.ECONNRESET) != timedOut {
			t.Errorf("timed out %v: the server reads until %v", timedOut, err)
		}
	}
}
