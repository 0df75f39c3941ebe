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
	peer.OnlyOurs(t, "RocketMQ has no shared ports")
	s := peer.StartTarget(t, nil)
	s.Set("advertise", s.NameServerAddr)
	s.Restart()
	c := wire.Dial(t, s.NameServerAddr)
	c.MustCreateTopic(t, "orders", 1)
	_, route := c.Route(t, "orders")
	require.True(t, bytes.Contains(route.Body, []byte(s.NameServerAddr)), "the route names another port: %s", route.Body)
	wantRoundTrip(t, s.NameServerAddr, suite.Name(t, "group"), "orders")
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
	wantRoundTrip(t, freeport.Address(port), l.group, l.topic)
}

// wantRoundTrip sends and consumes a delayed message with clients that know one address.
func wantRoundTrip(t *testing.T, addr, group, topic string) {
	t.Helper()
	var received atomic.Bool
	goclient.Consumer(t, addr, group, topic, func(*primitive.MessageExt) consumer.ConsumeResult {
		received.Store(true)
		return consumer.ConsumeSuccess
	})
	goclient.Send(t, goclient.Producer(t, addr), primitive.NewMessage(topic, []byte("hello")).WithDelayTimeLevel(1))
	suite.Eventually(t, limit, "the delayed message", received.Load)
}
