package cases

import (
	"fmt"
	"slices"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// assignments asks for a client's share of a topic (400), as "queue mode" in order; nil is no answer.
func assignments(t *testing.T, c *wire.Conn, topic, group, client, strategy string) []string {
	t.Helper()
	answer := c.MustCall(t, wire.QueryAssignment, nil, fmt.Appendf(nil,
		`{"clientId":%q,"consumerGroup":%q,"messageModel":"CLUSTERING","strategyName":%q,"topic":%q}`, client, group, strategy, topic))
	var body struct {
		Assignments []struct {
			MessageQueue wire.Queue `json:"messageQueue"`
			Mode         string     `json:"mode"`
		} `json:"messageQueueAssignments"`
	}
	answer.Decode(t, &body)
	if body.Assignments == nil {
		return nil
	}
	list := []string{}
	for _, a := range body.Assignments {
		assert.True(t, a.MessageQueue.Topic == topic && a.MessageQueue.BrokerName != "", "a queue of another topic: %s", answer.Body)
		list = append(list, fmt.Sprint(a.MessageQueue.QueueID, " ", a.Mode))
	}
	slices.Sort(list)
	return list
}

// TestAssignments_AreDividedByTheBroker sees the shares that clients get who leave it to the broker
// (setClientRebalance(false)), pulling, then popping.
func TestAssignments_AreDividedByTheBroker(t *testing.T) {
	c, d := parallelConn(t), dialBroker(t)
	topic, group := newTopic(t, c, 4), suite.Name(t, "group")
	members := map[string]*wire.Conn{"c1": c, "c2": d}
	for client, conn := range members {
		conn.Heartbeat(t, wire.Member{ClientID: client, Group: group, Subscriptions: map[string]string{topic: "*"}})
	}
	ask := func(client, strategy string) []string { return assignments(t, c, topic, group, client, strategy) }
	// The real broker learns of a topic's queues from the name server.
	suite.Eventually(t, slow, "c1 has two queues", func() bool { return len(ask("c1", "AVG")) == 2 })
	assert.EqualSlices(t, ask("c1", "AVG"), []string{"0 PULL", "1 PULL"}, "c1")
	assert.EqualSlices(t, ask("c2", "AVG"), []string{"2 PULL", "3 PULL"}, "c2")
	assert.EqualSlices(t, ask("c2", "AVG_BY_CIRCLE"), []string{"1 PULL", "3 PULL"}, "c2 by circle")
	assert.EqualSlices(t, ask("c3", "AVG"), []string{}, "a stranger")
	assert.EqualSlices(t, ask("c1", "nonsense"), nil, "an unknown strategy")
	assert.EqualSlices(t, assignments(t, c, suite.Name(t, "unknown"), group, "c1", "AVG"), nil, "an unknown topic")
	assert.EqualSlices(t, assignments(t, c, topic, suite.Name(t, "nobody"), "c1", "AVG"), nil, "an unknown group")

	mode := func(topic string, share int) *wire.Frame {
		return c.Call(t, wire.SetMessageRequestMode, nil, fmt.Appendf(nil,
			`{"consumerGroup":%q,"mode":"POP","popShareQueueNum":%d,"topic":%q}`, group, share, topic))
	}
	wantCode(t, "mode of a retry topic", mode("%RETRY%"+group, 8), wire.NoPermission)
	wantCode(t, "mode of no topic", mode(suite.Name(t, "unknown"), 8), wire.TopicNotExist)
	wantCode(t, "mode", mode(topic, 8), wire.Success)
	assert.EqualSlices(t, ask("c1", "AVG"), []string{"-1 POP"}, "popping")
	assert.EqualSlices(t, ask("c3", "AVG"), []string{"-1 POP"}, "a stranger that pops")
	var table struct {
		Modes map[string]map[string]struct{ Mode string } `json:"messageRequestModeMap"`
	}
	c.MustCall(t, wire.GetAllMessageRequestMode, nil, nil).Decode(t, &table)
	assert.Equal(t, table.Modes[topic][group].Mode, "POP", "all modes")
}
