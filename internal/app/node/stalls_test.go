package node_test

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// A trap holds the event loop that logs the end of a connection, until the trap is closed.
type trap chan struct{}

func (trap) Levels() []logrus.Level { return logrus.AllLevels }

func (t trap) Fire(e *logrus.Entry) error {
	if e.Message == "connection closed" {
		<-t
	}
	return nil
}

func TestLive_FailsWhileAnEventLoopStandsStill(t *testing.T) {
	t.Parallel()
	c := node.Config{EventLoops: 1}
	c.SetStallLimit(120 * time.Millisecond)
	g := startGuarded(t, c)
	held := make(trap)
	release := sync.OnceFunc(func() { close(held) })
	defer release()
	log := g.lines.LastEntry().Logger
	log.SetLevel(logrus.DebugLevel)
	log.AddHook(held)
	g.AddCheck("waits for the loop", func() health.Result {
		<-held
		return health.Result{State: health.Up}
	})
	require.NoError(t, require.Value(net.Dial("tcp", g.BrokerAddr()))(t).Close())
	await.Until(t, "/live to fail", func() bool { return g.Live().Parts["broker port"].Restart })
	release()
	await.Until(t, "/live to pass", func() bool { return g.Live().State == health.Up })
	require.NoError(t, g.Close(context.Background()))
}
