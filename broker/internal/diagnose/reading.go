package diagnose

import (
	"slices"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lag"
	"github.com/wheelmq/wheelmq/broker/internal/diagnose/outcome"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/disk/history"
	"github.com/wheelmq/wheelmq/internal/model/expected"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// A topicReading is the state of a group in one topic.
type topicReading struct {
	topic         string
	queues        []lag.Queue
	lag, inFlight int64
	done          int64 // as in history.Reading
	popped        bool  // some of inFlight wait for an acknowledgement
}

// readGroup measures a group, and visits each topic.
func (s *Sampler) readGroup(group string, topics []string, visit func(topicReading)) (r history.Reading) {
	var oldest oldestMessage
	online := s.Clients.Group([]byte(group))
	for _, topic := range topics {
		t := topicReading{topic: topic, queues: s.Lag.Queues(group, topic)}
		cached := cachesPops(online, t.queues)
		for _, q := range t.queues {
			popped := q.Popped.InFlight - q.Popped.InOrder
			if q.Lite != nil {
				popped = q.InFlight
				t.done += popped // its offsets have not passed them
			}
			t.lag += q.Messages
			t.inFlight += q.InFlight
			t.popped = t.popped || q.Popped.InFlight > 0
			t.done += q.Committed - popped
			r.Owes = r.Owes || (q.Messages > max(popped, q.Popped.InFlight) && !s.Closed(topic))
			r.Connected = r.Connected || s.Pops.Polled(q.Popped.Key, abandonedMs) // an HTTP consumer is no member
			if n := unacknowledged(&q); cached && n > 0 {
				// They are at best the newest popped messages, so this understates their age.
				r.Owes, q.Oldest = true, max(q.Stored.Min(), q.Committed-n)
			}
			oldest.consider(&q)
		}
		r.Lag += t.lag
		r.Done += t.done
		visit(t)
	}
	r.OldestMs = oldest.storedMs(s.Store)
	pace, config := s.Pace.Status(group), s.Groups.Get(group)
	r.Paused = (pace != nil && pace.Paused != nil) || (config != nil && !config.ConsumeEnable)
	r.Paced = pace != nil && pace.MaxReceiveTPS > 0
	r.PatienceMs = s.jobsOf(group).patienceMs(limitsOf(config))
	if keepsOwnOffsets(config) { // its committed offsets say nothing about its progress
		r.Owes, r.OldestMs = false, 0
	}
	if online != nil && len(online.Members) > 0 {
		r.Connected = true
		r.Owes = r.Owes && !online.Broadcast() // its members keep their own offsets
		r.Paused = r.Paused || (pace != nil && allPaused(online.Members, pace.PausedMembers))
	}
	return r
}

// cachesPops reports whether push consumers have popped more than they can be processing. The rest waits in their caches, and counts
// as a backlog, as it does for consumers that pull. Other consumers choose an invisible time, which is their limit.
func cachesPops(online *client.ConsumerGroup, queues []lag.Queue) bool {
	if online == nil || len(online.Members) == 0 || online.ConsumeType == client.ConsumeActively {
		return false
	}
	var total int64
	for i := range queues {
		total += unacknowledged(&queues[i])
	}
	return total > outcome.ManyUnacked*int64(len(online.Members))
}

// unacknowledged counts the unordered pops that members still hold.
func unacknowledged(q *lag.Queue) int64 {
	return max(0, q.Popped.InFlight-q.Popped.InOrder-q.Popped.Backoff)
}

func keepsOwnOffsets(config *subscription.Config) bool {
	return config != nil && expected.Uncommitted(config.Attributes)
}

func allPaused(members []client.Member, pauses []remoting.Pause) bool {
	return !slices.ContainsFunc(members, func(m client.Member) bool {
		return !slices.ContainsFunc(pauses, func(p remoting.Pause) bool { return p.ClientID == m.ClientID })
	})
}

// oldestMessage finds the oldest unconsumed message of some queues by their units, so that only one record is read.
type oldestMessage struct {
	queue             *store.ConsumeQueue
	offset, logOffset int64
	liteMs            int64
}

func (o *oldestMessage) consider(q *lag.Queue) {
	if q.Lite != nil {
		o.liteMs = q.Lite.OldestMs
	}
	if q.Stored == nil || q.Messages == 0 {
		return
	}
	if at, ok := q.Stored.CachedLogOffset(q.Oldest); ok && (o.queue == nil || at < o.logOffset) {
		o.queue, o.offset = q.Stored, q.Oldest
		o.logOffset = at
	}
}

func (o *oldestMessage) storedMs(s *store.Store) int64 {
	if o.queue == nil {
		return o.liteMs
	}
	ms, ok := s.CachedTimestamp(o.queue, o.offset)
	if !ok || (o.liteMs > 0 && o.liteMs < ms) {
		return o.liteMs
	}
	return ms
}

// Standing describes a group as it is now, with the trend of the samples, and returns what it has measured. topic is "" for the
// whole group. A single topic has no trend.
func (s *Sampler) Standing(group, topic string) (history.Standing, history.Reading) {
	var p history.Progress
	var knownMs int64
	topics := []string{topic}
	if topic == "" {
		topics = s.Lag.GroupTopics(group)
		p, knownMs = s.progressOf(group), s.Recorder.BehindSince(group)
	}
	reading := s.readGroup(group, topics, func(topicReading) {})
	return p.Standing(reading, s.Clock.NowMillis(), knownMs), reading
}

// longJobMs is the patience from which a group's jobs can reach the thresholds of the lag alerts.
const longJobMs = 5 * 60_000

// ExpectsLag reports whether a group has long jobs or keeps its own offsets, and if so, whether that explains its present lag.
func (s *Sampler) ExpectsLag(group string) (applies, explains bool) {
	config := s.Groups.Get(group)
	if !keepsOwnOffsets(config) && s.jobsOf(group).patienceMs(limitsOf(config)) < longJobMs {
		return false, false
	}
	standing, reading := s.Standing(group, "")
	outlook, _ := standing.Outlook(reading.Lag)
	return true, outlook == history.KeepsUp
}

// Stillness says for how long a group had consumed nothing at the last sample. It reads only memory.
func (s *Sampler) Stillness(group string) history.Stillness {
	p := s.progressOf(group)
	return p.Stillness()
}
