package compat

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/goclient"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

func TestOnePort_IsEnough(t *testing.T) {
	t.Parallel()
	if peer.TargetKind() != peer.Ours {
		t.Skip("RocketMQ has no shared ports")
	}
	s := peer.StartTarget(t, nil)
	s.Set("advertise", s.NameServerAddr)
	s.Restart()
	c := wire.Dial(t, s.NameServerAddr)
	c.MustCreateTopic(t, "orders", 1)
	_, route := c.Route(t, "orders")
	require.True(t, bytes.Contains(route.Body, []byte(s.NameServerAddr)), "the route names another port: %s", route.Body)
	var received atomic.Bool
	goclient.Consumer(t, s.NameServerAddr, suite.Name(t, "group"), "orders", func(*primitive.MessageExt) consumer.ConsumeResult {
		received.Store(true)
		return consumer.ConsumeSuccess
	})
	delayed := primitive.NewMessage("orders", []byte("hello")).WithDelayTimeLevel(1)
	require.Value(goclient.Producer(t, s.NameServerAddr).SendSync(t.Context(), delayed))(t)
	suite.Eventually(t, limit, "the delayed message", received.Load)
}

func TestRemotingListenPort_OfAProxy_IsEnough(t *testing.T) {
	l := parallelLab(t, 1)
	cfg := wheelmq.Config{Config: config.Default(), WithoutBroker: true, WithoutNameServer: true}
	cfg.Log, _ = test.NewNullLogger()
	cfg.BindAddress, cfg.NamesrvAddr, cfg.GRPCPort, cfg.HTTPPort = "127.0.0.1", l.server.NameServerAddr, config.FreePort, 0
	port := require.Value(freeport.Take(1))(t)
	cfg.RemotingListenPort = port
	proxy := require.Value(wheelmq.Start(t.Context(), cfg))(t)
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
