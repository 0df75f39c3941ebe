package processor

// This file has the parts of heartbeats, member lists and offset requests that run only on a test server. Elsewhere the
// staleoffsets tables are nil, and their methods do nothing.

import (
	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/inflight"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/staleoffsets"
	"github.com/wheelmq/wheelmq/remoting"
)

func (h *Heartbeat) trackHeartbeatOnTestServer(conn remoting.Conn, beat *client.Beat) {
	for i := range beat.Consumers {
		h.Rewound.Announced(conn.ID(), beat.Consumers[i].Group)
		h.trackRegistrationOnTestServer(beat.Consumers[i].Group)
	}
}

// trackRegistrationOnTestServer ends the wait for a group that was online before a test's reset or restart.
func (h *Heartbeat) trackRegistrationOnTestServer(group string) {
	h.Rewound.Registered(group)
	h.Restarted.Registered(group)
}

// excludesAfterTestReset reports whether a member list must leave out the rejoining consumer that asks for it. It then
// requests the rebalance in which that consumer takes its queues again.
func (c *ConsumerAdmin) excludesAfterTestReset(conn remoting.Conn, group string) bool {
	if !c.Rewound.Excludes(conn.ID(), group) && !c.Cleared.Excludes(conn.ID(), group) {
		return false
	}
	c.Clients.RebalanceOne(conn, group)
	return true
}

// membersAfterTestReset returns the member list for a connection while the members from before a reset are kept.
func (c *ConsumerAdmin) membersAfterTestReset(conn uint64, group string) (ids []string, kept bool) {
	if c.Rewound == nil {
		return nil, false
	}
	clientID := ""
	if online := c.Clients.Group([]byte(group)); online != nil {
		clientID = online.ClientID(conn)
	}
	kept, listed := c.Rewound.ListsKept(group, clientID)
	if kept {
		ids, _ = c.Clients.ClientIDs([]byte(group), listed)
	}
	return ids, kept
}

func (c *ConsumerOffset) onTestServer() bool { return c.Rewound != nil || c.Cleared != nil }

// noteQuery records where a rejoining consumer starts. from is offset.None if the client decides.
func (c *ConsumerOffset) noteQuery(conn remoting.Conn, at inflight.Place, from int64) {
	if queue := c.Store.Queue([]byte(at.Topic), at.QueueID); queue != nil && from == offset.None {
		from = queue.Max()
	}
	for _, rejoining := range []*staleoffsets.Table{c.Rewound, c.Cleared} {
		if rejoining.Queried(conn.ID(), at.Group, at.Topic, at.QueueID, from) {
			c.Clients.RebalanceOne(conn, at.Group)
		}
	}
}

// ignoresAfterTestReset reports whether a commit belongs to the store that a test has replaced.
func (c *ConsumerOffset) ignoresAfterTestReset(conn remoting.Conn, req *remoting.UpdateConsumerOffsetRequest) bool {
	if c.Rewound == nil || !c.Rewound.Outdated(conn.ID(), string(req.ConsumerGroup), string(req.Topic), req.QueueID) {
		return false
	}
	if c.Rewound.RejoinsByQueue() { // a client commits when it releases a queue
		c.Clients.RebalanceOne(conn, string(req.ConsumerGroup))
	}
	return true
}
