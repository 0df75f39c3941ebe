package processor

import (
	"fmt"

	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/remoting"
)

// diffs counts the unconsumed messages, and how many of the unconsumed messages were already pulled.
type diffs struct{ total, inFlight int64 }

// ofBroker returns the progress of every group, optionally for ordered topics only:
// {"brokerAddr":…,"consumeStatsList":[{group:[one GET_CONSUME_STATS body per topic]}],"totalDiff":…,
// "totalInflightDiff":…}.
func (c *ConsumeStats) ofBroker(ex *remoting.Exchange, req *remoting.GetBrokerConsumeStatsRequest) error {
	c.Differences.Use(difference.StatsWithoutOffsets)
	var behind diffs
	body := append([]byte(`{"brokerAddr":`), remoting.AppendJSONString(nil, c.BrokerAddr)...)
	body = append(body, `,"consumeStatsList":[`...)
	for i, config := range c.Groups.All() {
		if i > 0 {
			body = append(body, ',')
		}
		var err error
		if body, err = c.appendGroup(body, config.GroupName, req.IsOrder, &behind); err != nil {
			return err
		}
	}
	ex.Reply.Body = fmt.Appendf(body, `],"totalDiff":%d,"totalInflightDiff":%d}`, behind.total, behind.inFlight)
	return nil
}

// progressIn returns a group's offsets in a topic, by queue ID.
func (c *ConsumeStats) progressIn(group string, config *topic.Config) (rows []remoting.OffsetWrapper) {
	if parent := c.Lite.Parent(group); parent == config.TopicName {
		return append(rows, liteProgress(c.meter().Queues(group, parent)[0]))
	}
	for queueID := range config.WriteQueueNums {
		rows = append(rows, c.progress(group, config.TopicName, queueID))
	}
	return rows
}

// appendGroup appends {group:[…]} and adds the group's lag to behind.
func (c *ConsumeStats) appendGroup(body []byte, group string, inOrder bool, behind *diffs) ([]byte, error) {
	online := c.Clients.Group([]byte(group))
	body = append(remoting.AppendJSONString(append(body, '{'), group), ":["...)
	first := true
	for _, name := range c.withOffsets(group) {
		config := c.Topics.Get([]byte(name))
		if config == nil || (inOrder && !config.Order) || unsubscribed(online, name) {
			continue
		}
		var rows queueTable
		for queueID, w := range c.progressIn(group, config) {
			behind.total += w.BrokerOffset - w.ConsumerOffset
			behind.inFlight += w.PullOffset - w.ConsumerOffset
			if err := rows.add(c.queue(name, int32(queueID)), w); err != nil {
				return nil, err
			}
		}
		if !first {
			body = append(body, ',')
		}
		first = false
		body = append(body, rows.body("consumeTps", c.Stats.GotTPS(group, name))...)
	}
	return append(body, "]}"...), nil
}
