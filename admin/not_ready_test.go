package admin

import (
	"context"
	"testing"

	"github.com/wheelmq/wheelmq/internal/assert"
	"github.com/wheelmq/wheelmq/internal/await"
	"github.com/wheelmq/wheelmq/internal/freeport"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/internal/testlog"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/server"
)

func serveRoutes(t *testing.T, handler func(*remoting.Exchange) error) (addr string) {
	log := testlog.Quiet()
	router := remoting.NewRouter([]remoting.Route{{Code: remoting.GetRouteInfoByTopic, Handler: handler}}, remoting.RouterOptions{Log: log})
	s, err := server.New(server.Options{Addr: freeport.Addr(t), NumEventLoop: 1, Log: log, Router: router})
	if err == nil {
		err = s.Start()
	}
	require.NoError(t, err)
	t.Cleanup(func() {
		assert.NoError(t, s.Close(context.Background()))
	})
	return s.Addr().String()
}

func TestRoute_PassesOverANameServerThatIsNotReady(t *testing.T) {
	notReady := serveRoutes(t, func(*remoting.Exchange) error { return remoting.Errorf(remoting.SystemError, "name server not ready") })
	ready := serveRoutes(t, func(ex *remoting.Exchange) error {
		ex.Reply.Body = []byte(`{"queueDatas":[{"brokerName":"broker-a"}]}`)
		return nil
	})
	c := New(Options{NameServers: []string{notReady, ready}, Timeout: await.Patience})
	defer c.Close()
	if route, err := c.Route(t.Context(), "orders"); err != nil || len(route.Queues) != 1 {
		t.Errorf("got %+v, %v", route, err)
	}
}
