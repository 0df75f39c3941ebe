package compat

import (
	"fmt"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// lockLife bounds how long a queue lock outlives the last renewal of a client that died (60 s in RocketMQ
// 5.5.0), and what a survivor needs on top: it asks every 20 s.
var lockLife = 80*time.Second + limit

// inOrder checks that an inbox saw the messages "n" of each queue in order, and that none was left
// out between the two.
func inOrder(t *testing.T, name string, arrivals []arrival) {
	t.Helper()
	last := make(map[int]int64)
	for _, a := range arrivals {
		queue := a.Queue.QueueId
		before, seen := last[queue]
		assert.False(t, seen && a.QueueOffset > before+1, "%s: queue %d: message %d came after %d", name, queue, a.QueueOffset, before)
		last[queue] = a.QueueOffset
	}
}

// fillInOrder sends a round to every queue and returns the bodies.
func (l *lab) fillInOrder(t *testing.T, round int) (bodies []string) {
	t.Helper()
	for queue := range l.queues {
		for i := range 5 {
			body := fmt.Sprintf("round %d queue %d message %d", round, queue, i)
			l.wire.MustSend(t, wire.Send{Topic: l.topic, QueueID: queue, Body: []byte(body)})
			bodies = append(bodies, body)
		}
	}
	return bodies
}

// TestOrderlyMemberIsKilled_TheOtherTakesOver kills a process that consumes in order. Its queues are
// locked until a minute after its last renewal; then the survivor goes on, and nothing is left out.
func TestOrderlyMemberIsKilled_TheOtherTakesOver(t *testing.T) {
	suite.Nightly(t)
	l := parallelLab(t, 4)
	survivor := l.consume(t, consumer.WithConsumerOrder(true))
	victim := l.startChildOf(t, true)
	var all []string
	sent := func(round int) []string {
		bodies := l.fillInOrder(t, round)
		all = append(all, bodies...)
		return bodies
	}
	round := 0
	suite.Eventually(t, lockLife, "both have queues", func() bool {
		round++
		bodies := sent(round)
		time.Sleep(500 * time.Millisecond)
		return consumedOf(bodies, victim.counts()) > 0 && consumedOf(bodies, survivor.counts()) > 0
	})
	victim.kill()
	killed := time.Now()
	last := sent(round + 1)
	awaitConsumed(t, lockLife, "the survivor consumes from all queues", last, survivor.counts)
	t.Logf("taken over after %v", time.Since(killed).Round(time.Millisecond))
	assert.Equal(t, consumedOf(all, survivor.counts(), victim.counts()), len(all))
	inOrder(t, "survivor", survivor.all())
}

// TestSilentMember_LosesItsQueues freezes a process, whose connections stay open. The broker closes
// them when its heartbeats have been missing for channelExpiredTimeout, and tells the others.
func TestSilentMember_LosesItsQueues(t *testing.T) {
	suite.Nightly(t)
	t.Parallel()
	// The Go client beats every 30 s.
	server := peer.StartTarget(t, map[string]string{"channelExpiredTimeout": "40000"})
	l := newLabOn(t, server, 4)
	survivor := l.consume(t)
	victim := l.startChild(t)
	l.balance(t, survivor.counts, victim.counts)
	victim.freeze(t)
	frozen := time.Now()
	// The real broker looks every 10 s.
	suite.Eventually(t, limit, "the broker notices", func() bool { return l.members(t) == 1 })
	t.Logf("noticed after %v", time.Since(frozen).Round(time.Millisecond))
	after := l.fill(t, "after")
	awaitConsumed(t, takeover, "the survivor consumes from all queues", after, survivor.counts)
}
