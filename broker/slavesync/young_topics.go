package slavesync

import (
	"strconv"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

const (
	// youngMs is how far back a replica looks for unknown targets and queues if it has not heard from a master since its start.
	youngMs = 60_000
	// clientQueues is the number of queues with which clients create a topic.
	clientQueues = 4
)

// adoptTopics creates the topics and queues that the log names after the last copy of the topic table.
func (c *Client) adoptTopics() {
	topics := c.opts.Topics
	if c.opts.Changes != nil {
		c.changesEnd = c.opts.Changes.LastEnd()
	}
	for name, queues := range c.youngQueues() {
		old := topics.GetString(name)
		if topics.CheckChange(name) != nil || topic.ValidateName(name) != nil ||
			(old != nil && queues <= max(old.ReadQueueNums, old.WriteQueueNums)) {
			continue
		}
		if _, derived := topic.GroupOf(name); !derived && old == nil {
			queues = max(queues, clientQueues)
		}
		config := topic.Adopted(name, queues)
		if old != nil {
			config = *old
			config.ReadQueueNums, config.Attributes = queues, nil // Update takes edits
		}
		log := c.opts.Log.WithFields(logrus.Fields{"topic": name, "queues": queues})
		if _, err := topics.Update(config); err != nil {
			log.WithError(err).Error("cannot save a topic that is known only from the log")
			continue
		}
		log.Warn("a topic's queues are known only from the log; repeat its last updateTopic, if there was one")
	}
}

// youngQueues returns, by topic, how many queues the newest records need. A waiting message counts for its target.
func (c *Client) youngQueues() map[string]int32 {
	s, need := c.opts.Store, make(map[string]int32)
	for _, name := range s.QueueTopics() {
		waiting := name == message.TopicSchedule || name == message.TopicTimer || name == message.TopicTransHalf
		known := c.opts.Topics.GetString(name)
		for _, q := range s.Queues(name) {
			if !waiting && known != nil && q.QueueID() < known.ReadQueueNums {
				continue
			}
			from, young := c.firstYoung(q)
			// Without a fresh table, a deleted topic that returns is better than a young one that stays hidden.
			young = young || (known == nil && c.topicsAsOf.Load() < 0 && q.Max() > q.Min())
			if young && waiting {
				c.addTargets(need, q, from)
			} else if last, ok := q.Unit(q.Max() - 1); young && !(ok && c.covers(name, last.CommitLogOffset)) {
				need[name] = max(need[name], q.QueueID()+1)
			}
		}
	}
	return need
}

// covers reports whether a logged change is newer than a record of a topic. A queue that the table lacks was then taken
// away on purpose. A whole topic counts as taken away only if the table was copied since the start.
func (c *Client) covers(name string, commitLogOffset int64) bool {
	return commitLogOffset < c.changesEnd && (c.topicsAsOf.Load() >= 0 || c.opts.Topics.GetString(name) != nil)
}

// firstYoung returns the log offset of a queue's first record that the topic table may not cover.
func (c *Client) firstYoung(q *store.ConsumeQueue) (commitLogOffset int64, ok bool) {
	s, asOf := c.opts.Store, c.topicsAsOf.Load()
	at := q.Search(asOf)
	if asOf < 0 {
		since := s.LastTimestamp() - youngMs
		if last, ok := s.StoreTimestamp(q, q.Max()-1); !ok || last < since {
			return 0, false
		}
		at = s.OffsetByTime(q, since, false)
	}
	u, ok := q.Unit(at)
	return u.CommitLogOffset, ok && at < q.Max()
}

func (c *Client) addTargets(need map[string]int32, q *store.ConsumeQueue, from int64) {
	s := c.opts.Store
	// The visit cannot fail, and the services report unreadable records.
	_, _ = s.Walk(q, from, s.Published(), func(v *message.View) error {
		target, _ := message.PropertyGet(v.Properties, message.PropertyRealTopic)
		if c.opts.Topics.DeletedSince(target, v.CommitLogOffset) || c.covers(string(target), v.CommitLogOffset) {
			return nil
		}
		if inheritsQueue(v.Properties) && c.opts.Topics.Get(target) != nil {
			return nil // an operator may have removed that queue since the send
		}
		text, _ := message.PropertyGet(v.Properties, message.PropertyRealQueueID)
		if id, err := strconv.ParseUint(string(text), 10, 16); err == nil && int32(id) >= need[string(target)] {
			need[string(target)] = int32(id) + 1
		}
		return nil
	})
}

// inheritsQueue reports whether a broker has derived a waiting record from an earlier one, by a change or a job.
func inheritsQueue(props []byte) bool {
	has := func(name string) bool { return len(message.PropertyValue(props, name)) > 0 }
	return has(message.PropertySupersedes) || has(message.PropertyJob)
}
