package proxy

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/proxy/clients"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// pollTime is how long a consumer's receive waits for a message.
const pollTime = 2 * time.Second

// patience is for failures only: far longer than anything that is expected.
var patience = await.Scaled(4 * time.Minute)

// stage is what one scenario of one client plays on.
type stage struct {
	*testing.T

	lab   *lab
	on    *program
	topic string
	group string
	made  int
}

func newStage(t *testing.T, l *lab, p *program) *stage {
	t.Helper()
	name := func(label string) string { return strings.ReplaceAll(suite.Name(t, label), ".", "_") }
	return &stage{T: t, lab: l, on: p, topic: name("t"), group: name("g")}
}

// broker connects to the broker, as the administrator if there is one.
func (s *stage) broker() *wire.Conn {
	c := wire.Dial(s, s.lab.target.BrokerAddr)
	if admin := s.lab.admin; admin.AccessKey != "" {
		return c.SignAs(admin.AccessKey, admin.SecretKey)
	}
	return c
}

// setUp makes the topic, of a message type, and the group.
func (s *stage) setUp(messageType string, group ...wire.Group) {
	s.Helper()
	s.lab.making.Lock()
	defer s.lab.making.Unlock()
	c := s.broker()
	c.CreateTopic(s, wire.Topic{Name: s.topic, Read: 2, Write: 2, Perm: wire.ReadWrite, Attributes: "+message.type=" + messageType}).Must(s)
	g := wire.Group{RetryMax: 16}
	if len(group) > 0 {
		g = group[0]
	}
	g.Name = s.group
	c.MustCreateGroup(s.T, g)
}

func (s *stage) do(c *clients.Command) *clients.Reply {
	s.Helper()
	return require.Value(s.try(c))(s)
}

func (s *stage) try(c *clients.Command) (*clients.Reply, error) {
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	return s.on.Do(ctx, c)
}

// create makes a producer or consumer, which is closed at the end, and returns its name.
func (s *stage) create(c *clients.Command) string {
	s.Helper()
	s.made++
	c.Client = fmt.Sprintf("%s-%d", s.topic, s.made)
	c.Topic, c.Filter = cmp.Or(c.Topic, s.topic), cmp.Or(c.Filter, "*")
	c.AwaitMillis = int(pollTime / time.Millisecond)
	creating <- struct{}{}
	_, err := s.try(c)
	<-creating
	require.NoError(s, err)
	s.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		if _, err := s.on.Do(ctx, &clients.Command{Op: clients.Close, Client: c.Client}); err != nil {
			s.Log(err)
		}
	})
	return c.Client
}

func (s *stage) producer() string { return s.create(&clients.Command{Op: clients.Producer}) }

func (s *stage) simple() string {
	return s.create(&clients.Command{Op: clients.Simple, Group: s.group})
}

// send sends bodies to the topic, one after the other, and returns their message ids.
func (s *stage) send(producer string, messages ...clients.Message) map[string]string {
	s.Helper()
	ids := make(map[string]string)
	for _, m := range messages {
		m.Topic = s.topic
		ids[m.Body] = s.do(&clients.Command{Op: clients.Send, Client: producer, Message: &m}).MessageID
	}
	return ids
}

// numbered are n messages with the bodies prefix-0, prefix-1 and so on.
func numbered(prefix string, n int) []clients.Message {
	return lists.Of(n, func(i int) clients.Message { return clients.Message{Body: fmt.Sprintf("%s-%d", prefix, i)} })
}

func (s *stage) receive(consumer string, most int, invisible time.Duration) []clients.Message {
	s.Helper()
	return s.do(&clients.Command{
		Op: clients.Receive, Client: consumer, Max: most, InvisibleMillis: int(invisible / time.Millisecond),
	}).Messages
}

// receiveAll receives until it has n messages, and fails when there are more or one comes twice.
func (s *stage) receiveAll(consumer string, n int, invisible time.Duration) map[string]clients.Message {
	s.Helper()
	all := make(map[string]clients.Message)
	for deadline := time.Now().Add(patience); len(all) < n; {
		require.False(s, time.Now().After(deadline), "%d of %d messages within %v", len(all), n, patience)
		for _, m := range s.receive(consumer, 32, invisible) {
			_, twice := all[m.Body]
			require.False(s, twice, "%q comes twice, as attempt %d", m.Body, m.Attempt)
			all[m.Body] = m
		}
	}
	require.AtMost(s, len(all), n, "messages")
	return all
}

// receiveNone fails when something is received within a while.
func (s *stage) receiveNone(consumer string, within time.Duration) {
	s.Helper()
	for end, first := time.Now().Add(within), true; first || time.Now().Before(end); first = false {
		for _, m := range s.receive(consumer, 32, time.Minute) {
			s.Fatalf("%q comes, as attempt %d", m.Body, m.Attempt)
		}
	}
}

func (s *stage) ack(consumer string, m clients.Message) {
	s.Helper()
	s.do(&clients.Command{Op: clients.Ack, Client: consumer, Ref: m.Ref})
}

func (s *stage) invisible(consumer string, m clients.Message, d time.Duration) {
	s.Helper()
	s.do(&clients.Command{Op: clients.Invisible, Client: consumer, Ref: m.Ref, InvisibleMillis: int(d / time.Millisecond)})
}

// eventually waits until the events of a producer or consumer are as wanted.
func (s *stage) eventually(what, name string, ok func([]clients.Message) bool) {
	s.Helper()
	for deadline := time.Now().Add(patience); !ok(s.on.seen(name)); time.Sleep(20 * time.Millisecond) {
		require.False(s, time.Now().After(deadline), "not within %v: %s; saw %+v", patience, what, s.on.seen(name))
	}
}
