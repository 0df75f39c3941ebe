package compat

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// noticed is how soon a broker has to notice that a member has gone. Its heartbeats are
// missed after 2 min (channelExpiredTimeout) only.
const noticed = time.Minute

// takeover bounds the wait for the survivor to consume from the queues of the
// other. A notified client does so at once; on a busy machine one of its requests
// can time out, and then it tries again with its periodic rebalance after 20 s.
var takeover = limit

// TestMemberCloses_TheOtherTakesOver has two members of this process.
func TestMemberCloses_TheOtherTakesOver(t *testing.T) {
	l := parallelLab(t, 8)
	survivor, leaver := l.consume(t), l.consume(t)
	l.balance(t, survivor.counts, leaver.counts)
	// takeOver measures from the end of the call, so the wait in it does not count.
	l.takeOver(t, survivor, func() { leaver.close(t) }, leaver.counts)
}

// TestMemberIsKilled_TheOtherTakesOver kills a member in a process of its own:
// its sockets are closed by the kernel, nothing is said to the broker.
func TestMemberIsKilled_TheOtherTakesOver(t *testing.T) {
	l := parallelLab(t, 8)
	survivor := l.consume(t)
	victim := l.startChild(t)
	l.balance(t, survivor.counts, victim.counts)
	l.takeOver(t, survivor, victim.kill, victim.counts)
}

// TestMemberIsReset_TheOtherTakesOver kills a member that has unread bytes in
// its sockets, so that its connections end with RST.
func TestMemberIsReset_TheOtherTakesOver(t *testing.T) {
	l := parallelLab(t, 8)
	survivor := l.consume(t)
	victim := l.startChild(t)
	l.balance(t, survivor.counts, victim.counts)
	victim.freeze(t)
	// Answers to its waiting pulls, which it does not read any more.
	unread := l.fill(t, "unread")
	suite.Eventually(t, limit, "the survivor consumes its part", func() bool {
		return consumedOf(unread, survivor.counts()) >= len(unread)/2
	})
	l.takeOver(t, survivor, victim.kill, victim.counts)
	awaitConsumed(t, takeover, "the survivor consumes what the victim left unread", unread, survivor.counts, victim.counts)
}

// fill sends one message to each queue and returns the bodies.
func (l *lab) fill(t *testing.T, prefix string) []string {
	t.Helper()
	bodies := numbered(prefix, l.queues)
	for queue, body := range bodies {
		l.wire.MustSend(t, wire.Send{Topic: l.topic, QueueID: queue, Body: []byte(body)})
	}
	return bodies
}

// consumedOf counts how many of the bodies are in one of the maps.
func consumedOf(bodies []string, received ...map[string]int) int {
	return lists.Count(bodies, func(body string) bool {
		return slices.ContainsFunc(received, func(counts map[string]int) bool { return counts[body] > 0 })
	})
}

// awaitConsumed waits until each body has reached one of the members.
func awaitConsumed(t *testing.T, limit time.Duration, what string, bodies []string, members ...func() map[string]int) {
	t.Helper()
	suite.Eventually(t, limit, what, func() bool {
		received := lists.Map(members, func(counts func() map[string]int) map[string]int { return counts() })
		return consumedOf(bodies, received...) == len(bodies)
	})
}

// balance waits until each of two members gets half of the queues.
func (l *lab) balance(t *testing.T, first, second func() map[string]int) {
	t.Helper()
	for deadline := time.Now().Add(limit); ; {
		round := l.fill(t, fmt.Sprintf("balance at %d ns:", time.Now().UnixNano()))
		awaitConsumed(t, limit, "a round arrives", round, first, second)
		a, b := consumedOf(round, first()), consumedOf(round, second())
		if a == len(round)/2 && b == len(round)/2 {
			return
		}
		require.False(t, time.Now().After(deadline), "the members get %d and %d of %d queues", a, b, len(round))
		time.Sleep(100 * time.Millisecond)
	}
}

// takeOver ends a member and wants the broker to notice at once and the
// survivor to consume from all queues.
func (l *lab) takeOver(t *testing.T, survivor *inbox, end func(), left func() map[string]int) {
	t.Helper()
	require.Equal(t, l.members(t), 2, "members")
	begin := time.Now()
	end()
	gone := time.Now()
	suite.Eventually(t, noticed, "the broker notices that the member has gone", func() bool { return l.members(t) == 1 })
	t.Logf("ended in %v, noticed after %v", gone.Sub(begin).Round(time.Millisecond), time.Since(gone).Round(time.Millisecond))
	before := left()
	after := l.fill(t, "after")
	awaitConsumed(t, takeover, "the survivor consumes from all queues", after, survivor.counts)
	t.Logf("taken over after %v", time.Since(gone).Round(time.Millisecond))
	now := left()
	assert.True(t, maps.Equal(before, now), "the member that ended consumed %d more bodies", len(now)-len(before))
	for _, a := range survivor.all() {
		assert.False(t, strings.HasPrefix(string(a.Body), "after") && a.Topic != l.topic, "%q came from %s", a.Body, a.Topic)
	}
}

// TestJoiningMember_SharesTheQueues: nothing is lost while queues move, and no
// queue is consumed by both at the end.
func TestJoiningMember_SharesTheQueues(t *testing.T) {
	l := parallelLab(t, 4)
	first := l.consume(t)
	sent := l.sendNumbered(t, "alone", 10)
	second := l.consume(t)
	sent = append(sent, l.sendNumbered(t, "together", 50)...)
	l.divided(t, []*inbox{first, second})
	awaitConsumed(t, limit, "everything is consumed by one of the two", sent, first.counts, second.counts)
	last := l.fill(t, "last")
	awaitConsumed(t, limit, "the last round arrives", last, first.counts, second.counts)
	for _, body := range last {
		n := first.counts()[body] + second.counts()[body]
		assert.Equal(t, n, 1, "%q was consumed this many times after the queues had settled", body)
	}
}
