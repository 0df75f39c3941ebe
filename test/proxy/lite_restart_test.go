package proxy

import (
	"os"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/proxy/bare"
	"github.com/wheelmq/wheelmq/test/suite"
)

// TestLiteBrokerKilled kills the broker behind `wheelmq proxy`. The client never repeats its set, and is served again.
func TestLiteBrokerKilled(t *testing.T) {
	t.Parallel()
	for _, broker := range []string{peer.Ours, peer.Real} {
		t.Run(broker, func(t *testing.T) {
			t.Parallel()
			if broker == peer.Real && os.Getenv("WHEELMQ_GRPC_CLIENTS") != "all" {
				t.Skip("two starts of RocketMQ are left to make test-grpc")
			}
			l := arrangement{broker: broker, proxy: peer.Ours}.start(t, map[string]string{"enableLmq": "true", "enableMultiDispatch": "true"})
			s := newStage(t, l, nil)
			s.setUpLite(16)
			c := bare.Dial(t, l.endpoint)
			subscribe := &v2.SyncLiteSubscriptionRequest{Topic: bare.Name(s.topic), Group: bare.Name(s.group), LiteTopicSet: []string{"a", "b"}}
			suite.Eventually(t, patience, "the subscription", func() bool {
				return bare.Call(c, c.SyncLiteSubscription, subscribe).Status.Code == v2.Code_OK
			})
			s.passLite(c, "a")
			l.target.Kill()
			l.target.Launch()
			s.passLite(c, "b")
		})
	}
}

// passLite sends a message to a lite topic, and receives until it comes.
func (s *stage) passLite(c *bare.Client, liteTopic string) {
	s.Helper()
	m := bare.Message(s.topic, "m")
	m.SystemProperties.LiteTopic = &liteTopic
	suite.Eventually(s.T, patience, "a send", func() bool { return c.Send(m).Code == v2.Code_OK })
	suite.Eventually(s.T, patience, "the message of "+liteTopic, func() bool {
		stream, found := bare.Call(c, c.ReceiveMessage, bare.Poll(s.group, s.topic, time.Second)), false
		for frame, err := stream.Recv(); err == nil; frame, err = stream.Recv() {
			found = found || frame.GetMessage().GetSystemProperties().GetLiteTopic() == liteTopic
		}
		return found
	})
}
