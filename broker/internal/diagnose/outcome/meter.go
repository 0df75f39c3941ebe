// Package outcome accounts for every message that a consumer group should receive. A [Meter] sorts the messages into the
// states of [breakdown.Row], and a [Watcher] reports those that accumulate in any state other than consumed.
//
// Both only read offsets and counters, so they add no work to sends and pulls.
package outcome

import (
	"slices"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lag"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/broker/stats"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/model/breakdown"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// A Meter has no state of its own. It may wait for the disk.
type Meter struct {
	Store   *store.Store
	Topics  *topic.Table
	Offsets *offset.Table
	Clients *client.Registry
	Stats   *stats.Service

	Expired     func(group, topic string) int64                             // messages that reads have left out
	FirstWanted func(group string, q *store.ConsumeQueue, from int64) int64 // see lag.Left
	Closed      func(topic string) bool                                     // consumers lack the read permission
	IsLane      func(group string) bool
}

// Progress holds a group's readable queues by stored topic.
type Progress map[string][]lag.Queue

// A reading is a row together with the evidence that findings need.
type reading struct {
	breakdown.Row
	queues []lag.Queue // without those of retry topics

	delivered             int64 // from queues
	firstFailed, timedOut int64
	unacked               int64 // popped messages, including those in a backoff
	hidden                int64 // the part of Unreachable beyond readQueueNums
	sharedRetries         int64 // in the retry topic of a pull consumer that reads several topics
}

// furthestOffsets caches the highest offset that any group has committed in each hidden queue.
type furthestOffsets map[*store.ConsumeQueue]int64

// read returns a reading for each topic in progress. It counts the retry topic of a pop as part of its original topic.
func (m *Meter) read(group string, progress Progress, pending map[string]int64, furthest furthestOffsets) map[string]*reading {
	readings := make(map[string]*reading, len(progress))
	for stored, queues := range progress {
		name := originOf(group, stored, progress)
		if readings[name] == nil {
			readings[name] = &reading{Row: breakdown.Row{Topic: name}, queues: progress[name]}
		}
		readings[name].add(m.readStored(group, stored, queues, pending[stored], furthest))
	}
	for _, r := range readings {
		r.Consumed = max(0, r.Consumed) // a send-back precedes the commit of its original
	}
	return readings
}

func (r *reading) add(other *reading) {
	r.Row = r.Plus(other.Row)
	r.delivered += other.delivered
	r.firstFailed += other.firstFailed
	r.timedOut += other.timedOut
	r.unacked += other.unacked
	r.hidden += other.hidden
}

func originOf(group, stored string, progress Progress) string {
	if rest, retry := topicname.CutRetry(stored); retry && len(rest) > len(group) {
		origin := rest[len(group)+1:]
		if _, reads := progress[origin]; reads && pop.IsRetryTopic(stored, group, origin) {
			return origin
		}
	}
	return stored
}

// complete adds the topics that hold messages for a group although its lag omits them.
func (m *Meter) complete(group string, progress Progress, pending map[string]int64) {
	if retries := message.PrefixRetry + group; pending[retries] > 0 && progress[retries] == nil {
		progress[retries] = nil // no retry has been due yet
	}
	for _, name := range m.Offsets.Topics(group) {
		if config := m.Topics.GetString(name); config != nil && config.ReadQueueNums == 0 {
			progress[name] = nil
		}
	}
}

func (m *Meter) readStored(group, stored string, queues []lag.Queue, pending int64, furthest furthestOffsets) *reading {
	c := m.Stats.Counts(group, stored)
	r := &reading{firstFailed: c.FirstFailed, timedOut: c.TimedOut, Row: breakdown.Row{
		Pending: pending, Filtered: c.Filtered, Skipped: c.Skipped, Failed: c.Failed, DeadLettered: c.DeadLettered,
		Expired: m.Expired(group, stored),
	}}
	var uncommitted int64
	for _, q := range queues {
		// Lag omits an ordered message that has expired since its delivery, but the consumer still has it.
		if held := min(q.Popped.InOrder, q.Oldest-q.Committed); held > 0 {
			q.Messages, q.Expired = q.Messages+held, q.Expired-held
			q.InFlight = min(q.Popped.InFlight, q.Messages)
		} else if q.Lite != nil {
			q.Messages, q.Expired = q.Messages+q.Lite.HeldExpired, q.Expired-q.Lite.HeldExpired
			q.InFlight += q.Lite.HeldExpired
		}
		backoff := min(q.Popped.Backoff, q.InFlight)
		r.Waiting += q.Messages - q.InFlight
		r.InFlight += q.InFlight - backoff
		r.Retrying += backoff
		r.Expired += max(0, q.Expired-max(0, min(q.Pulled, q.Oldest)-q.Committed)) // a pull has already counted those that it passed
		r.unacked += q.Popped.InFlight
		uncommitted += q.InFlight
	}
	isLite := slices.ContainsFunc(queues, func(q lag.Queue) bool { return q.Lite != nil })
	if !isLite {
		uncommitted += m.readHidden(group, stored, r, furthest)
	}
	r.Consumed = c.Delivered - uncommitted - c.SentBack
	if isLite || c.Pops > 0 || c.Acked > 0 {
		r.Consumed = c.Acked - c.SentBack
	}
	r.Unreachable = r.hidden
	if m.Closed(stored) {
		r.Unreachable, r.Waiting = r.hidden+r.Waiting, 0
	}
	if topicname.IsRetry(stored) {
		r.Retrying += r.Pending + r.Waiting
		r.Pending, r.Waiting = 0, 0
	} else {
		r.delivered = c.Delivered
	}
	return r
}

// readHidden counts the unread messages beyond readQueueNums. It returns how many of them were pulled before the shrink.
func (m *Meter) readHidden(group, stored string, r *reading, furthest furthestOffsets) (pulled int64) {
	config := m.Topics.GetString(stored)
	if config == nil {
		return 0
	}
	for _, q := range m.Store.Queues(stored) {
		if q.QueueID() < config.ReadQueueNums {
			continue
		}
		from := m.FirstWanted(group, q, max(q.Min(), m.hiddenFrom(group, config, q, furthest)))
		r.hidden += max(0, q.Max()-from)
		pulled += max(0, m.Offsets.QueryPulled([]byte(group), []byte(stored), q.QueueID())-from)
	}
	return pulled
}

// hiddenFrom returns the offset from which a group misses the messages of a hidden queue.
func (m *Meter) hiddenFrom(group string, config *topic.Config, q *store.ConsumeQueue, furthest furthestOffsets) int64 {
	name, stored := []byte(group), []byte(config.TopicName)
	from := max(m.Offsets.Query(name, stored, q.QueueID()), m.Offsets.QueryStart(name, stored, q.QueueID()))
	if from != offset.None || q.QueueID() < config.WriteQueueNums {
		return from
	}
	if online := m.Clients.Group(name); online != nil && online.Broadcast() {
		return q.Max() // its members keep their own offsets
	}
	if m.IsLane(group) {
		return from // FirstWanted knows when it opened, and other groups pass its messages without consuming them
	}
	// The group is younger than the shrink, so it misses only what nobody has consumed.
	if cached, ok := furthest[q]; ok {
		return cached
	}
	m.Offsets.EachCommitted(config.TopicName, func(other string, queueID int32, committed int64) {
		if queueID == q.QueueID() && !m.IsLane(other) { // a lane passes most messages without consuming them
			from = max(from, committed)
		}
	})
	furthest[q] = from
	return from
}
