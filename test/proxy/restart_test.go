package proxy

import (
	"strconv"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/proxy/clients"
	"github.com/wheelmq/wheelmq/test/suite"
)

// offsetsSaved is how often the real broker saves offsets here.
const offsetsSaved = 500 * time.Millisecond

// TestKilled kills the server while messages are away: what was acknowledged stays gone, the rest
// comes back, and clients and proxy go on as if nothing had been. Each client has a server of its own here, so
// it first plays the scenarios that turn the virtual clock.
func TestKilled(t *testing.T) {
	t.Parallel()
	t.Run(builtIn.name, func(t *testing.T) {
		t.Parallel()
		timed := builtIn
		timed.virtual = true
		timed.quick = suite.Sized(newestGo, builtIn.quick)
		timed.eachClient(t, timed.killed)
	})
	t.Run(javaProxy.name, func(t *testing.T) {
		t.Parallel()
		javaProxy.killed(t, clients.Newest(clients.Go))
	})
}

func (a arrangement) killed(t *testing.T, client clients.Client) {
	l := a.start(t, map[string]string{"flushConsumerOffsetInterval": strconv.FormatInt(offsetsSaved.Milliseconds(), 10)})
	s := newStage(t, l, l.program(t, client))
	if a.virtual {
		l.playEach(t, s.on, timedScenarios)
	}
	s.setUp("NORMAL")
	p, c := s.producer(), s.simple()
	invisible := 4 * l.target.Lead() // outlasts a start of RocketMQ
	s.ackHalf(p, c, invisible)
	if l.target.Kind == peer.Real {
		// It saves offsets now and then, and gives out again what they do not cover.
		time.Sleep(4 * offsetsSaved)
	}
	l.target.Kill()
	l.target.Launch()

	suite.Eventually(t, patience, "the consumer reconnects", func() bool {
		r, err := s.try(&clients.Command{Op: clients.Receive, Client: c, Max: 1, InvisibleMillis: 60_000})
		require.False(t, err == nil && len(r.Messages) > 0, "this comes back early: %+v", r)
		return err == nil
	})
	s.wantTheOtherHalf(c, invisible)
	suite.Eventually(t, patience, "the producer reconnects", func() bool {
		_, err := s.try(&clients.Command{Op: clients.Send, Client: p, Message: &clients.Message{Topic: s.topic, Body: "after"}})
		return err == nil
	})
	s.ack(c, s.receiveAll(c, 1, time.Minute)["after"])
}
