package proxy

import (
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/proxy/clients"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// invisibleTime: a shorter time brings the message back earlier.
func invisibleTime(s *stage) {
	const shorter = time.Second
	s.setUp("NORMAL")
	p, c := s.producer(), s.simple()
	s.send(p, clients.Message{Body: "m"})
	begin := time.Now()
	s.invisible(c, s.receiveAll(c, 1, 5*time.Minute)["m"], shorter)
	m := s.receiveAll(c, 1, time.Minute)["m"]
	early := shorter - time.Since(begin)
	assert.True(s, early <= 0 && m.Attempt == 2, "returns as attempt %d, %v early", m.Attempt, early)
	s.ack(c, m)
}

// longerInvisibleTime: a message that was asked to stay away longer does, and is acknowledged with the
// receipt that this gave.
func longerInvisibleTime(s *stage) {
	server, lead := s.lab.target, s.lab.target.Lead()
	s.setUp("NORMAL")
	p, c := s.producer(), s.simple()
	s.send(p, clients.Message{Body: "m"})
	m := s.receiveAll(c, 1, lead)["m"]
	s.invisible(c, m, 2*lead)
	s.invisible(c, m, 2*lead)
	server.Advance(s, lead)
	s.receiveNone(c, time.Millisecond)
	server.Advance(s, lead)
	m = s.receiveAll(c, 1, lead)["m"]
	assert.Equal(s, m.Attempt, 2, "returns as attempt")
	s.invisible(c, m, lead)
	s.ack(c, m)
	server.Advance(s, lead+pollTime)
	s.receiveNone(c, time.Millisecond)
}

// receivedDeadLetter: what was received as often as the group allows is a dead letter.
func receivedDeadLetter(s *stage) {
	s.setUp("NORMAL", wire.Group{RetryMax: 1})
	p, c := s.producer(), s.simple()
	s.send(p, clients.Message{Body: "dead", Properties: map[string]string{"size": "XL"}})
	for attempt := 1; attempt <= 2; attempt++ {
		m := s.receiveAll(c, 1, time.Second)["dead"]
		require.Equal(s, m.Attempt, attempt, "attempt")
	}
	// It is the next receive that finds the attempts used up, and a busy broker revives the message late.
	broker := s.broker()
	suite.Eventually(s.T, patience, "a receive that makes the dead letter", func() bool {
		s.receiveNone(c, 6*time.Second)
		return broker.MaxOffset(s.T, "%DLQ%"+s.group, 0) > 0
	})
	s.deadLetter("dead")
}

// deadLetter waits for the one dead letter of the group.
func (s *stage) deadLetter(body string) {
	s.Helper()
	dead := "%DLQ%" + s.group
	c := s.broker()
	suite.Eventually(s.T, patience, "a dead letter", func() bool { return c.MaxOffset(s.T, dead, 0) > 0 })
	messages := c.PullAll(s.T, wire.Pull{Group: s.group + "-dead", Topic: dead})
	assert.EqualSlices(s, wire.Bodies(messages), []string{body}, "dead letters")
}

// push: a listener gets everything once.
func push(s *stage) {
	s.setUp("NORMAL")
	p := s.producer()
	c := s.create(&clients.Command{Op: clients.Push, Group: s.group})
	s.send(p, numbered("m", 20)...)
	s.eventually("20 deliveries", c, func(m []clients.Message) bool { return len(m) >= 20 })
	seen := make(map[string]bool)
	for _, m := range s.on.seen(c) {
		assert.False(s, seen[m.Body], "%s comes twice", m.Body)
		seen[m.Body] = true
	}
}

// pushRetry: what a listener failed at comes again.
func pushRetry(s *stage) {
	s.setUp("NORMAL")
	p := s.producer()
	c := s.create(&clients.Command{Op: clients.Push, Group: s.group, Fail: 1})
	s.send(p, numbered("m", 3)...)
	s.eventually("6 deliveries", c, func(m []clients.Message) bool { return len(m) >= 6 })
	attempts := make(map[string]int)
	for _, m := range s.on.seen(c) {
		attempts[m.Body]++
		assert.Equal(s, m.Attempt, attempts[m.Body], m.Body)
	}
}

// pushDeadLetter: what a listener failed at as often as the group allows is a dead letter.
func pushDeadLetter(s *stage) {
	s.setUp("NORMAL", wire.Group{RetryMax: 1})
	p := s.producer()
	c := s.create(&clients.Command{Op: clients.Push, Group: s.group, Fail: 99})
	s.send(p, clients.Message{Body: "dead"})
	s.deadLetter("dead")
	assert.Equal(s, len(s.on.seen(c)), 2, "deliveries")
}
