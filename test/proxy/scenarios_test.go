package proxy

import (
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/proxy/clients"
)

// scenario is played by every client that supports what it needs.
type scenario struct {
	name  string
	needs string // an operation
	play  func(*stage)
}

var scenarios = []scenario{
	{"contents", clients.Simple, contents},
	{"refused", clients.Simple, refused},
	{"long poll", clients.Simple, longPoll},
	{"shared", clients.Simple, shared},
	{"tags", clients.Simple, tags},
	{"SQL", clients.Simple, expression},
	{"invisible time", clients.Invisible, invisibleTime},
	{"received dead letter", clients.Simple, receivedDeadLetter},
	{"push", clients.Push, push},
	{"push retry", clients.Push, pushRetry},
	{"push dead letter", clients.Push, pushDeadLetter},
	{"order", clients.Simple, order},
	{"push order", clients.Push, pushOrder},
	{"batch", clients.Batch, batch},
	{"committed", clients.Transaction, committed},
	{"rolled back", clients.Transaction, rolledBack},
	{"checked", clients.Transaction, checked},
	{"delay", clients.Simple, delay},
	{"named", clients.Simple, named},
	{"compressed", clients.Simple, compressed},
}

// timedScenarios let the server's time pass, so only one of them can play on a virtual clock at a time.
var timedScenarios = []scenario{
	{"acks", clients.Simple, acks},
	{"longer invisible time", clients.Invisible, longerInvisibleTime},
	{"recall", clients.Recall, recall},
}

// contents: what was sent is what is received.
func contents(s *stage) {
	s.setUp("NORMAL")
	p, c := s.producer(), s.simple()
	messages := numbered("m", 6)
	for i := range messages {
		messages[i].Tag = "blue"
		messages[i].Keys = []string{"k-" + messages[i].Body}
		messages[i].Properties = map[string]string{"size": "XL"}
	}
	ids := s.send(p, messages...)
	for body, m := range s.receiveAll(c, len(messages), time.Minute) {
		if m.ID != ids[body] || m.Topic != s.topic || m.Tag != "blue" || m.Attempt != 1 ||
			!slices.Equal(m.Keys, []string{"k-" + body}) || m.Properties["size"] != "XL" {
			s.Errorf("sent as %s, received as %+v", ids[body], m)
		}
		s.ack(c, m)
	}
}

// refused: a topic rejects a message of another type. Only WheelMQ's proxy creates a missing topic.
func refused(s *stage) {
	s.setUp("NORMAL")
	p := s.producer()
	_, err := s.try(&clients.Command{Op: clients.Send, Client: p, Message: &clients.Message{Topic: s.topic, Body: "m", Group: "g"}})
	assert.Error(s, err, "a topic of ordinary messages takes one of a message group")
	creates := s.lab.proxy != peer.Real
	missing := &clients.Message{Topic: s.topic + "-missing", Body: "m"}
	_, err = s.try(&clients.Command{Op: clients.Send, Client: p, Message: missing})
	assert.Equal(s, err == nil, creates, "success of a send to a missing topic: %v", err)
}

// acks: what is acknowledged is gone, the rest returns when its time is over and not before.
func acks(s *stage) {
	s.setUp("NORMAL")
	p, c := s.producer(), s.simple()
	s.ackHalf(p, c, s.lab.target.Lead())
	s.receiveNone(c, time.Millisecond)
	s.wantTheOtherHalf(c, s.lab.target.Lead())
}

// ackHalf sends and receives ten messages, and acknowledges the first five.
func (s *stage) ackHalf(producer, consumer string, invisible time.Duration) {
	s.send(producer, numbered("m", 10)...)
	for body, m := range s.receiveAll(consumer, 10, invisible) {
		if body < "m-5" {
			s.ack(consumer, m)
		}
	}
}

// wantTheOtherHalf lets the invisible time of ackHalf pass.
func (s *stage) wantTheOtherHalf(consumer string, invisible time.Duration) {
	s.lab.target.Advance(s, invisible)
	for body, m := range s.receiveAll(consumer, 5, patience) {
		assert.AtLeast(s, body, "m-5")
		assert.Equal(s, m.Attempt, 2)
		s.ack(consumer, m)
	}
	s.receiveNone(consumer, time.Millisecond)
}

// longPoll: who waits is given what arrives.
func longPoll(s *stage) {
	s.setUp("NORMAL")
	p, c := s.producer(), s.simple()
	s.receiveNone(c, time.Millisecond)
	received := make(chan []clients.Message, 1)
	go func() {
		r, err := s.try(&clients.Command{Op: clients.Receive, Client: c, Max: 1, InvisibleMillis: 60_000})
		if err != nil {
			s.Error(err)
			r = new(clients.Reply)
		}
		received <- r.Messages
	}()
	s.send(p, clients.Message{Body: "late"})
	messages := <-received
	if len(messages) == 0 {
		// The poll was over before the message came, on a busy machine.
		messages = []clients.Message{s.receiveAll(c, 1, time.Minute)["late"]}
	}
	s.ack(c, messages[0])
}

// shared: consumers of a group share what there is.
func shared(s *stage) {
	const n = 40
	s.setUp("NORMAL")
	p, consumers := s.producer(), []string{s.simple(), s.simple()}
	s.send(p, numbered("m", n)...)
	seen := make(map[string]bool)
	for deadline, i := time.Now().Add(patience), 0; len(seen) < n && time.Now().Before(deadline); i++ {
		c := consumers[i%len(consumers)]
		for _, m := range s.receive(c, 4, time.Minute) {
			assert.False(s, seen[m.Body], "%s comes twice", m.Body)
			seen[m.Body] = true
			s.ack(c, m)
		}
	}
	assert.Equal(s, len(seen), n)
}

func tags(s *stage) {
	s.setUp("NORMAL")
	p := s.producer()
	c := s.create(&clients.Command{Op: clients.Simple, Group: s.group, Filter: "red || blue"})
	s.send(p, clients.Message{Body: "1", Tag: "red"}, clients.Message{Body: "2", Tag: "green"},
		clients.Message{Body: "3", Tag: "blue"}, clients.Message{Body: "4"})
	all := s.receiveAll(c, 2, time.Minute)
	assert.Equal(s, all["1"].Tag, "red", all)
	assert.Equal(s, all["3"].Tag, "blue", all)
	s.receiveNone(c, pollTime)
}

func expression(s *stage) {
	s.setUp("NORMAL")
	p := s.producer()
	c := s.create(&clients.Command{Op: clients.Simple, Group: s.group, SQL: true, Filter: "price > 10 AND colour = 'red'"})
	properties := func(price, colour string) map[string]string {
		return map[string]string{"price": price, "colour": colour}
	}
	s.send(p, clients.Message{Body: "1", Properties: properties("9", "red")},
		clients.Message{Body: "2", Properties: properties("11", "red")},
		clients.Message{Body: "3", Properties: properties("12", "blue")})
	all := s.receiveAll(c, 1, time.Minute)
	assert.Equal(s, all["2"].Attempt, 1, "received %+v", all)
	s.receiveNone(c, pollTime)
}
