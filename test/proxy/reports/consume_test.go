package reports

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/proxy/bare"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
	"github.com/wheelmq/wheelmq/wheelmqtest"
)

func TestReceiveWithoutSettings(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	c.MustSend(bare.Message(topic, "m"))
	c.Ack(group, receive(t, c, poll(), 1)[0])
}

func TestRestart(t *testing.T) {
	t.Parallel()
	mq, c := start(t)
	stream, _ := c.Announce(bare.Consumer(group, topic))
	c.MustSend(bare.Message(topic, "m"))
	mq.Restart()
	command, err := stream.Recv()
	require.True(t, err != nil && c.Context.Err() == nil, "the stream has not ended: %v, %v", command, err)
	again := bare.Dial(t, mq.GRPCAddr())
	again.Context = c.Context // the same client id
	beat := &v2.HeartbeatRequest{Group: bare.Name(group), ClientType: v2.ClientType_PUSH_CONSUMER}
	again.Want(v2.Code_OK, bare.Call(again, again.Heartbeat, beat).Status)
	again.Ack(group, receive(t, again, poll(), 1)[0])
}

func TestAckWithOlderHandle(t *testing.T) {
	t.Parallel()
	mq, c := start(t, wheelmqtest.VirtualClock())
	c.MustSend(bare.Message(topic, "m"))
	m := receive(t, c, poll(), 1)[0]
	mq.AdvanceWithoutWaiting(time.Second)
	c.Want(v2.Code_OK, bare.Call(c, c.ChangeInvisibleDuration, &v2.ChangeInvisibleDurationRequest{
		Group: bare.Name(group), Topic: m.Topic, MessageId: m.SystemProperties.MessageId,
		ReceiptHandle: m.SystemProperties.GetReceiptHandle(), InvisibleDuration: durationpb.New(10 * time.Minute),
	}).Status)
	mq.AdvanceWithoutWaiting(5 * time.Minute)
	c.Ack(group, m)
	mq.AdvanceWithoutWaiting(time.Hour)
	receive(t, c, poll(), 0)
}

// A proxy renews a message past the time in its handle and dies. Another one takes the acknowledgement.
func TestAckThroughAnotherProxy(t *testing.T) {
	t.Parallel()
	mq, survivor := start(t, wheelmqtest.VirtualClock())
	proxy := peer.StartProxy(t, peer.Ours, mq.NameServerAddr(), map[string]string{
		"defaultInvisibleTimeMills": "1000", "minInvisibleTimeMillsForRecv": "1000",
	})
	c := bare.Dial(t, proxy.GRPCAddr)
	c.Announce(bare.Consumer(group, topic))
	c.MustSend(bare.Message(topic, "m"))
	req := poll()
	req.AutoRenew = true
	m := receive(t, c, req, 1)[0]
	mq.AdvanceWithoutWaiting(800 * time.Millisecond)
	// The rule only counts renewals. The first may have been executed before the advance.
	mq.Fault(wheelmqtest.Rule{Code: wheelmqtest.ChangeInvisibleTime, Delay: time.Millisecond}).Wait(2, patience)
	proxy.Kill()
	mq.AdvanceWithoutWaiting(800 * time.Millisecond)
	survivor.Ack(group, m)
	mq.AdvanceWithoutWaiting(time.Hour)
	receive(t, survivor, poll(), 0)
}

func TestOrderedFromTheStart(t *testing.T) {
	t.Parallel()
	mq, c := start(t, wheelmqtest.OrderedGroup(group, 3))
	proxy := peer.StartProxy(t, peer.Ours, mq.NameServerAddr(), nil)
	slow := mq.Fault(wheelmqtest.Rule{Code: remoting.GetSubscriptionGroupConfig, Delay: 500 * time.Millisecond})
	for _, c := range []*bare.Client{c, bare.Dial(t, proxy.GRPCAddr)} {
		_, s := c.Announce(bare.Consumer(group, topic))
		assert.True(t, s.GetSubscription().GetFifo() && s.BackoffPolicy.MaxAttempts == 4, "the first settings are %v", s)
	}
	slow.Wait(1, patience)
}

// These are the requests of mqadmin's consumerConnection and consumerProgress.
func TestVisibleToTools(t *testing.T) {
	t.Parallel()
	mq, c := start(t)
	c.Announce(bare.Consumer(group, topic))
	c.MustSend(bare.Message(topic, "m"))
	wire.Dial(t, mq.NameServerAddr()).MustCall(t, wire.GetRouteByTopic, wire.Fields("topic=%s", "%RETRY%"+group), nil)
	admin, header := wire.Dial(t, mq.BrokerAddr()), map[string]string{"consumerGroup": group}
	reply := admin.Call(t, int(remoting.GetConsumerConnectionList), header, nil)
	var online struct {
		ConnectionSet     []struct{ ClientID string }
		SubscriptionTable map[string]any
	}
	if json.Unmarshal(reply.Body, &online) != nil || len(online.ConnectionSet) != 1 ||
		online.ConnectionSet[0].ClientID != c.ID || online.SubscriptionTable[topic] == nil {
		t.Errorf("connections: %v %s", reply, reply.Body)
	}
	c.Ack(group, receive(t, c, poll(), 1)[0])
	assert.Contains(t, string(admin.MustCall(t, int(remoting.GetConsumeStats), header, nil).Body), `"consumerOffset":1`)
}

// The answer has half a second to arrive, which a stall can take. So the client polls on, as a consumer does.
func TestEmptyPollEndsBeforeDeadline(t *testing.T) {
	t.Parallel()
	_, c := start(t)
	suite.Eventually(t, patience, "an answer before the deadline", func() bool {
		ctx, cancel := context.WithTimeout(c.Context, time.Second)
		defer cancel()
		stream, err := c.ReceiveMessage(ctx, bare.Poll(group, topic, 20*time.Second))
		if err != nil {
			return false
		}
		frame, _ := stream.Recv()
		return frame.GetStatus().GetCode() == v2.Code_MESSAGE_NOT_FOUND
	})
}

// A load balancer cuts the quiet telemetry stream while the consumer works on a message.
func TestCutStream(t *testing.T) {
	t.Parallel()
	mq, c := start(t, wheelmqtest.VirtualClock(), wheelmqtest.Set("grpcClientLostMillis=100"), wheelmqtest.Topic("idle", 1))
	quiet := *c
	var cut context.CancelFunc
	quiet.Context, cut = context.WithCancel(c.Context)
	quiet.Announce(bare.Consumer(group, topic))
	c.MustSend(bare.Message(topic, "m"))
	req := poll()
	req.AutoRenew = true
	m := receive(t, c, req, 1)[0]
	// A push consumer always has a poll open, also while it acknowledges.
	bare.Call(c, c.ReceiveMessage, bare.Poll(group, "idle", patience))
	receive(t, c, req, 0)
	cut()
	receive(t, c, bare.Poll(group, topic, time.Second), 0)
	c.Ack(group, m)
	mq.AdvanceWithoutWaiting(time.Hour)
	receive(t, c, req, 0)
}
