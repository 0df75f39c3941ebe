package compat

import (
	"bytes"
	"sync/atomic"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/wheelmq/wheelmq/internal/require"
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
	_, err := goclient.Producer(t, s.NameServerAddr).SendSync(t.Context(), delayed)
	require.NoError(t, err)
	suite.Eventually(t, limit, "the delayed message", received.Load)
}
