package wire

import "testing"

// UpdateSubscriptionGroup (200) creates or changes a subscription group.
const UpdateSubscriptionGroup = 200

// Group is a subscription group's configuration as UPDATE_AND_CREATE_SUBSCRIPTIONGROUP takes it.
type Group struct {
	Name string `json:"groupName"`
	// RetryMax is how often a message is delivered again before it is a dead letter.
	RetryMax int `json:"retryMaxTimes"`
	// Orderly makes the group's pops ordered: a queue blocks until its popped messages are acknowledged.
	Orderly bool `json:"consumeMessageOrderly"`
	// Attributes are set by names that begin with +.
	Attributes map[string]string `json:"attributes,omitempty"`
	// RetryPolicy is the JSON object that gives the delays between attempts.
	RetryPolicy map[string]any `json:"groupRetryPolicy,omitempty"`

	Enabled     bool `json:"consumeEnable"`
	FromMin     bool `json:"consumeFromMinEnable"`
	Broadcast   bool `json:"consumeBroadcastEnable"`
	RetryQueues int  `json:"retryQueueNums"`
	WhichBroker int  `json:"whichBrokerWhenConsumeSlowly"`
}

// MustCreateGroup makes a group that may consume.
func (c *Conn) MustCreateGroup(tb testing.TB, g Group) {
	tb.Helper()
	g.Enabled, g.Broadcast, g.RetryQueues, g.WhichBroker = true, true, 1, 1
	c.MustCall(tb, UpdateSubscriptionGroup, nil, mustJSON(tb, g))
}
