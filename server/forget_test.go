package server

import (
	"context"
	"runtime"
	"testing"
	"weak"

	"github.com/wheelmq/wheelmq/internal/await"
	"github.com/wheelmq/wheelmq/internal/freeport"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/internal/testlog"
	"github.com/wheelmq/wheelmq/remoting"
)

// A process of many tests starts many servers, each on a port of its own.
func TestServer_IsFreedAfterClose(t *testing.T) {
	var closed []weak.Pointer[Server]
	for range 3 {
		closed = append(closed, usedServer(t))
	}
	for _, s := range closed {
		await.Until(t, "a closed server is freed", func() bool {
			runtime.GC()
			return s.Value() == nil
		})
	}
}

func usedServer(t *testing.T) weak.Pointer[Server] {
	t.Helper()
	router := remoting.NewRouter(testRoutes(nil, nil), remoting.RouterOptions{Log: testlog.Quiet()})
	s, err := New(Options{Addr: freeport.Addr(t), Router: router, Log: testlog.Quiet()})
	require.NoError(t, err)
	require.NoError(t, s.Start())
	c := dial(t, s)
	c.send(request(codeWorker, 1, 0, []byte("body")))
	c.mustReceive()
	require.NoError(t, s.Close(context.Background()))
	return weak.Make(s)
}
