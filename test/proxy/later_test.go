package proxy

import (
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/proxy/clients"
)

// transaction sends one message in a transaction and returns the producer, whose checker answers
// what is asked about it.
func (s *stage) transaction(resolution, checker string) string {
	s.Helper()
	s.setUp("TRANSACTION")
	p := s.create(&clients.Command{Op: clients.Producer, Resolution: checker})
	m := clients.Message{Topic: s.topic, Body: "half", Keys: []string{"order-1"}}
	s.do(&clients.Command{Op: clients.Transaction, Client: p, Resolution: resolution, Message: &m})
	return p
}

func committed(s *stage) {
	s.transaction(clients.Commit, "")
	c := s.simple()
	s.ack(c, s.receiveAll(c, 1, time.Minute)["half"])
}

func rolledBack(s *stage) {
	s.transaction(clients.Rollback, "")
	s.receiveNone(s.simple(), 11*time.Second)
}

// checked: the producer of an open transaction is asked, and what it says happens.
func checked(s *stage) {
	p := s.transaction("", clients.Commit)
	s.eventually("a check", p, func(m []clients.Message) bool { return len(m) >= 1 && m[0].Body == "half" })
	c := s.simple()
	s.ack(c, s.receiveAll(c, 1, time.Minute)["half"])
}

// delay: a message comes at its time and not before.
func delay(s *stage) {
	s.setUp("DELAY")
	p, c := s.producer(), s.simple()
	due := time.Now().Add(4 * time.Second).Truncate(time.Second)
	s.send(p, clients.Message{Body: "later", DeliverAt: due.UnixMilli()})
	m := s.receiveAll(c, 1, time.Minute)["later"]
	assert.AtMost(s, time.Until(due), 0)
	assert.Equal(s, m.DeliverAt, due.UnixMilli(), "says that it was due at")
	s.ack(c, m)
}

// recall: a message that is taken back does not come.
func recall(s *stage) {
	lead := s.lab.target.Lead()
	s.setUp("DELAY")
	p, c := s.producer(), s.simple()
	due := time.Now().Add(lead).Truncate(time.Second)
	m := clients.Message{Topic: s.topic, Body: "taken back", DeliverAt: due.UnixMilli()}
	sent := s.do(&clients.Command{Op: clients.Send, Client: p, Message: &m})
	recalled, err := s.try(&clients.Command{Op: clients.Recall, Client: p, Topic: s.topic, Handle: sent.RecallHandle})
	require.NotEqual(s, sent.RecallHandle, "")
	require.NoError(s, err)
	assert.Equal(s, recalled.MessageID, sent.MessageID)
	s.lab.target.Advance(s, lead)
	s.receiveNone(c, time.Millisecond)
}
