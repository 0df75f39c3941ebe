package admin

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/remoting"
)

func TestRoute_PassesOverANameServerThatIsNotReady(t *testing.T) {
	notReady := rig.Listen(t, func(*remoting.Exchange) error { return remoting.Errorf(remoting.SystemError, "name server not ready") })
	ready := rig.Listen(t, func(ex *remoting.Exchange) error {
		ex.Reply.Body = []byte(`{"queueDatas":[{"brokerName":"broker-a"}]}`)
		return nil
	})
	c := New(Options{NameServers: []string{notReady, ready}, Timeout: await.Patience})
	defer c.Close()
	if route, err := c.Route(t.Context(), "orders"); err != nil || len(route.Queues) != 1 {
		t.Errorf("got %+v, %v", route, err)
	}
}
