package compat

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/freeport"
	"github.com/wheelmq/wheelmq/internal/require"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/suite"
)

func TestRemotingListenPort_OfAProxy_IsEnough(t *testing.T) {
	t.Parallel()
	l := newLab(t, 1)
	cfg := wheelmq.Config{Config: config.Default(), WithoutBroker: true, WithoutNameServer: true}
	cfg.Log, _ = test.NewNullLogger()
	cfg.BindAddress, cfg.NamesrvAddr, cfg.GRPCPort, cfg.HTTPPort = "127.0.0.1", l.server.NameServerAddr, config.FreePort, 0
	port, err := freeport.Take(1)
	require.NoError(t, err)
	cfg.RemotingListenPort = port
	proxy, err := wheelmq.Start(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { _ = proxy.Close(context.Background()) })
	addr := freeport.Address(cfg.RemotingListenPort)
	var received atomic.Bool
	goclient.Consumer(t, addr, l.group, l.topic, func(*primitive.MessageExt) consumer.ConsumeResult {
		received.Store(true)
		return consumer.ConsumeSuccess
	})
	send(t, goclient.Producer(t, addr), l.message("hello").WithDelayTimeLevel(1))
	suite.Eventually(t, limit, "the delayed message", received.Load)
}
