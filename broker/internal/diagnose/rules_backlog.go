package diagnose

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/internal/diagnose/clientcheck"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/internal/text/plural"
)

const (
	// minSkewedLag is the smallest lag whose distribution is not just chance.
	minSkewedLag = 20
	// hotFactor is how many times the average traffic of the other queues a hot queue receives.
	hotFactor = 4
	// slowPercent is the share of the lag that singles out a member.
	slowPercent = 90
	// fullBuffer is slightly below the 1,000 messages of a queue at which push consumers pause their pulls by default.
	fullBuffer = 900
	// emptyBuffer is two pull responses: one being processed, and one whose commit is on its way.
	emptyBuffer = 64
	// minHeldMs is several times the interval at which clients commit.
	minHeldMs = 20_000
)

// A backlog is a sample of the topic in which a group lags most.
type backlog struct {
	group, topic string
	clientcheck.Allocation
	queues     []backlogQueue // by ID
	patienceMs int64
}

type backlogQueue struct {
	lag, inFlight int64
	heldMs        int64 // for how long its offset has not moved while a member had its messages
	// arrivals counts the messages since the oldest one of the longest backlog. The lag alone cannot distinguish a busy queue
	// from a slow consumer.
	arrivals int64
}

func (b *backlog) lag() (messages int64) {
	for _, q := range b.queues {
		messages += q.lag
	}
	return messages
}

// longest returns the ID of the queue with the most lag.
func (b *backlog) longest() int {
	return slices.Index(b.queues, slices.MaxFunc(b.queues, func(x, y backlogQueue) int { return cmp.Compare(x.lag, y.lag) }))
}

// explainBacklog returns a finding if it can tell why a group falls behind. b may be nil. overlapAdvice is added to the advice for
// slow listeners.
func explainBacklog(b *backlog, overlapAdvice string) (f finding.Finding, found bool) {
	if b == nil {
		return f, false
	}
	speed := func(b *backlog) (finding.Finding, bool) { return bottleneck(b, overlapAdvice) }
	for _, rule := range []func(*backlog) (finding.Finding, bool){heldQueue, skew, queueShortage, speed} {
		if f, found = rule(b); found {
			return f.About(b.group, b.topic).Counting(cmp.Or(f.Messages, b.lag())), true
		}
	}
	return f, false
}

// heldQueue finds an offset that has stopped for unusually long, but not yet for long enough to call its queue blocked. The
// listener may hang or just be busy, and either would mislead the rules below, so it states no cause.
func heldQueue(b *backlog) (f finding.Finding, found bool) {
	id := slices.IndexFunc(b.queues, func(q backlogQueue) bool { return q.heldMs >= max(minHeldMs, b.patienceMs) })
	if id < 0 {
		return f, false
	}
	return finding.FallsBehind.Found(
		fmt.Sprintf("consumer group %s is behind in %s, and its offset in queue %d has stopped moving", b.group, b.topic, id),
		declareJobs(b.group, b.queues[id].heldMs)+
			fmt.Sprintf("; otherwise take a thread dump of the member that owns the queue, which wheelmq lag %s shows", plaintext.ShellWord(b.group))), true
}

// skew finds a queue or a member that has most of the lag.
func skew(b *backlog) (f finding.Finding, found bool) {
	worstID := b.longest()
	worst, owner := b.queues[worstID], b.Owners[worstID]
	if len(b.queues) < 2 || worst.lag < minSkewedLag || worst.arrivals == 0 {
		return f, false
	}
	var ownerLag, otherArrivals, peerArrivals int64
	for id, q := range b.queues {
		if id != worstID {
			otherArrivals += q.arrivals
		}
		if m := b.Owners[id]; m == owner {
			ownerLag += q.lag
		} else if m != nil {
			peerArrivals += q.arrivals
		}
	}
	switch {
	case 2*worst.lag > b.lag() && worst.arrivals*int64(len(b.queues)-1) >= hotFactor*otherArrivals:
		return finding.HotQueue.Found(
			fmt.Sprintf("consumer group %s is behind because queue %d of %s receives far more messages than the other queues",
				b.group, worstID, b.topic),
			"make the producers use a finer sharding key or fix their queue selector; more members do not help, because they cannot share a queue",
		).Counting(worst.lag), true
	case owner != nil && 100*ownerLag >= slowPercent*b.lag() && 2*peerArrivals >= worst.arrivals:
		return finding.SlowMember.Found(
			fmt.Sprintf("one member of consumer group %s is behind in %s, while the others keep up", b.group, b.topic),
			"check that member's threads, load and dependencies, or stop it so that the others take over its queues",
		).Counting(ownerLag).Quoting(fmt.Sprintf("%q", owner.ClientID)), true
	}
	return f, false
}

// queueShortage finds a group that cannot grow, because each queue already has a member of its own.
func queueShortage(b *backlog) (f finding.Finding, found bool) {
	if b.Popped || b.TopicQueues == 0 || b.Members < max(2, b.TopicQueues) {
		return f, false
	}
	// The default allocation gives each member adjacent queues. With more queues than members, the old queues, which keep
	// the backlog, would go to fewer members than before. --queues counts per broker group.
	perBroker := b.Members / b.TopicBrokers
	if perBroker <= len(b.queues) {
		perBroker = 2 * len(b.queues)
	}
	evidence := fmt.Sprintf("consumer group %s is behind and has a member for each of the %d queues of %s, so more members would not help",
		b.group, b.TopicQueues, b.topic)
	if b.Members > b.TopicQueues {
		evidence = fmt.Sprintf("consumer group %s is behind and has %d members, but %s has only %s, so additional members are idle",
			b.group, b.Members, b.topic, plural.Count(b.TopicQueues, "queue"))
	}
	return finding.TooFewQueues.Found(evidence,
		fmt.Sprintf("make the members faster (consumeThreadMin), or run %d members with one queue each; "+
			"added queues take only new messages, and ordered keys move: wheelmq topics set %s --queues %d",
			perBroker*b.TopicBrokers, plaintext.ShellWord(b.topic), perBroker)), true
}

// bottleneck tells slow listeners from slow pulls by where the backlog of push consumers is: in the clients or in the broker.
func bottleneck(b *backlog, overlapAdvice string) (f finding.Finding, found bool) {
	var total, buffered, unpulled int64 // the lag of all queues, and of those in each state
	for id, q := range b.queues {
		total += q.lag
		switch m := b.Owners[id]; {
		case m == nil || m.ConsumeType != client.ConsumePassively:
		case q.inFlight >= fullBuffer || 100*q.inFlight >= slowPercent*q.lag:
			buffered += q.lag
		case q.inFlight <= emptyBuffer && 4*q.inFlight <= q.lag:
			unpulled += q.lag
		}
	}
	switch {
	case b.Popped, total < minSkewedLag:
	case 2*buffered > total:
		cure := "make the listener faster, add members, or raise consumeThreadMin (consumeThreadMax has no effect)"
		if b.Ordered {
			cure = "make the listener faster, or add queues, because an ordered listener uses one thread for each queue"
		}
		if b.patienceMs >= history.BehindMs { // with short jobs, a declaration would only hide the lag
			cure += "; " + declareJobs(b.group, b.patienceMs)
		} else {
			cure += overlapAdvice
		}
		return finding.FallsBehind.Found(
			fmt.Sprintf("consumer group %s is behind in %s because its listeners are too slow: messages are waiting inside the clients", b.group, b.topic),
			cure), true
	case 2*unpulled > total:
		return finding.FallsBehind.Found(
			fmt.Sprintf("consumer group %s is behind in %s because it pulls too slowly: few messages are in flight", b.group, b.topic),
			"lower pullInterval or raise pullBatchSize; if the client logs flow control, make the listener faster "+
				"or raise pullThresholdForQueue and pullThresholdSizeForQueue"), true
	}
	return f, false
}
