package proxy

import (
	"os"
	"slices"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/proxy/bare"
	"github.com/wheelmq/wheelmq/test/proxy/clients"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// liteScenarios are for the built-in port. RocketMQ's broker loses a wake-up now and then, and its proxy has only
// the push consumer.
var liteScenarios = []scenario{
	{"lite order", clients.LitePush, liteOrder},
	{"lite exclusive", clients.LitePush, liteExclusive},
	{"lite wildcard", clients.LitePush, liteWildcard},
	{"lite dead letter", clients.LitePush, liteDeadLetter},
	{"lite delay", clients.LitePush, liteDelay},
	{"lite suspend", clients.Suspend, liteSuspend},
	{"lite simple", clients.LiteSimple, liteSimple},
}

// setUpLite makes a parent topic and an ordered lite group with further attributes, as names and values.
func (s *stage) setUpLite(retries int, attributes ...string) {
	s.Helper()
	g := wire.Group{RetryMax: retries, Orderly: true, Attributes: map[string]string{"+lite.bind.topic": s.topic}}
	for pair := range slices.Chunk(attributes, 2) {
		g.Attributes["+"+pair[0]] = pair[1]
	}
	s.setUp("LITE", g)
}

// liteConsumer makes a consumer that subscribes to lite topics.
func (s *stage) liteConsumer(c clients.Command, names ...string) string {
	s.Helper()
	c.Group = s.group
	consumer := s.create(&c)
	for _, name := range names {
		s.do(&clients.Command{Op: clients.Subscribe, Client: consumer, LiteTopic: name})
	}
	return consumer
}

func (s *stage) litePush(names ...string) string {
	s.Helper()
	return s.liteConsumer(clients.Command{Op: clients.LitePush}, names...)
}

func (s *stage) sendLite(producer, liteTopic string, bodies ...string) {
	s.Helper()
	for _, body := range bodies {
		s.send(producer, clients.Message{Body: body, LiteTopic: liteTopic})
	}
}

// wantLite waits until a listener has met as many messages of a lite topic as there are bodies, and compares them.
func (s *stage) wantLite(consumer, liteTopic string, bodies ...string) {
	s.Helper()
	var got []string
	s.eventually("the messages of "+liteTopic, consumer, func(seen []clients.Message) bool {
		got = nil
		for _, m := range seen {
			if m.LiteTopic == liteTopic {
				got = append(got, m.Body)
			}
		}
		return len(got) >= len(bodies)
	})
	require.EqualSlices(s, got, bodies, "%s was delivered as", liteTopic)
}

// awaitAcks waits until n messages of a lite topic are acknowledged, which happens after the listener has met them.
func (s *stage) awaitAcks(liteTopic, n string) {
	c, queue := s.broker(), "%LMQ%$"+s.topic+"$"+liteTopic
	suite.Eventually(s, patience, n+" acknowledgements", func() bool { return c.QueryOffset(s, s.group, queue, 0, nil).Ext["offset"] == n })
}

// liteOrder: a consumer gets the old and new messages of its lite topics, each in order, and no others.
func liteOrder(s *stage) {
	s.setUpLite(16)
	p := s.producer()
	s.sendLite(p, "12", "a0", "a1")
	s.sendLite(p, "1", "x")
	s.sendLite(p, "2", "y")
	c := s.litePush("12", "11")
	s.sendLite(p, "11", "b0", "b1")
	s.sendLite(p, "12", "a2")
	s.wantLite(c, "12", "a0", "a1", "a2")
	s.wantLite(c, "11", "b0", "b1")
	s.awaitAcks("12", "3")
	s.do(&clients.Command{Op: clients.Unsubscribe, Client: c, LiteTopic: "12"})
	s.sendLite(p, "12", "a3")
	s.sendLite(p, "11", "b2")
	s.wantLite(c, "11", "b0", "b1", "b2")
	s.do(&clients.Command{Op: clients.Subscribe, Client: c, LiteTopic: "12"})
	s.wantLite(c, "12", "a0", "a1", "a2", "a3")
	s.wantLite(c, "1")
	s.wantLite(c, "2")
	s.do(&clients.Command{Op: clients.Subscribe, Client: c, LiteTopic: "1"})
	s.wantLite(c, "1", "x")
}

// liteExclusive: the last subscriber takes a lite topic over.
func liteExclusive(s *stage) {
	s.setUpLite(16, "lite.sub.model", "Exclusive")
	p, first := s.producer(), s.litePush("12")
	s.sendLite(p, "12", "0")
	s.wantLite(first, "12", "0")
	s.awaitAcks("12", "1")
	second := s.litePush("12")
	s.sendLite(p, "12", "1", "2")
	s.wantLite(second, "12", "1", "2")
	s.wantLite(first, "12", "0")
}

// liteWildcard: a member gets all lite topics without subscribing.
func liteWildcard(s *stage) {
	s.setUpLite(16, "lite.sub.wildcard", "true")
	p := s.producer()
	s.sendLite(p, "old", "0")
	c := s.litePush()
	s.wantLite(c, "old", "0")
	s.sendLite(p, "new", "1")
	s.wantLite(c, "new", "1")
}

// liteDeadLetter: a message that has used up its attempts becomes a dead letter, and its lite topic goes on.
func liteDeadLetter(s *stage) {
	s.setUpLite(0)
	p, c := s.producer(), s.liteConsumer(clients.Command{Op: clients.LitePush, Fail: 99}, "a")
	s.sendLite(p, "a", "dead")
	s.deadLetter("dead")
	s.sendLite(p, "a", "next")
	s.wantLite(c, "a", "dead", "next")
}

// liteDelay: every client can send a delayed message to a lite topic that a property names.
func liteDelay(s *stage) {
	s.setUpLite(16)
	p, c := s.producer(), s.litePush("a")
	due := time.Now().Add(2 * time.Second)
	s.send(p, clients.Message{Body: "time-out", DeliverAt: due.UnixMilli(), Properties: map[string]string{"__LITE_TOPIC": "a"}})
	s.wantLite(c, "a", "time-out")
	assert.AtMost(s, time.Until(due), 0)
}

// liteSuspend: a suspended message comes again before what follows it, and has used no attempt.
func liteSuspend(s *stage) {
	s.setUpLite(0)
	p, c := s.producer(), s.liteConsumer(clients.Command{Op: clients.LitePush, Fail: 1, SuspendMillis: 500}, "a")
	s.sendLite(p, "a", "0")
	s.wantLite(c, "a", "0", "0")
	again := s.on.seen(c)[1]
	assert.Equal(s, again.Attempt, 1, "the message returns as attempt")
}

// liteSimple: a simple consumer gets the next message of a lite topic when it has acknowledged the last.
func liteSimple(s *stage) {
	s.setUpLite(16)
	p, c := s.producer(), s.liteConsumer(clients.Command{Op: clients.LiteSimple}, "a")
	s.sendLite(p, "a", "0")
	first := s.receiveAll(c, 1, time.Minute)["0"]
	s.sendLite(p, "a", "1")
	s.receiveNone(c, pollTime)
	s.ack(c, first)
	second := s.receiveAll(c, 1, time.Hour)["1"]
	assert.Equal(s, second.LiteTopic, "a", second)
	assert.AtMost(s, len(second.Properties), 0, second)
	s.invisible(c, second, time.Second)
	s.ack(c, s.receiveAll(c, 1, time.Minute)["1"])
}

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
