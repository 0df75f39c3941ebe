package staleoffsets

import (
	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/remoting"
)

// Limits on the wire clock.
const (
	reconnectMs = 8_000  // for a consumer's first request; clients retry a pull after 3 s
	heartbeatMs = 35_000 // for its first heartbeat; clients send one every 30 s
	rejoinMs    = 10_000 // for releasing its queues and taking them again
	moveMs      = 25_000 // for the same after a Move, which most clients follow only after 10 s
)

type memberKey struct {
	group string
	conn  uint64
}

// member is a connection of a former group.
type member struct {
	// current has the queues whose offset it has read from the new store, with the highest offset that it may have reached.
	current   map[key]int64
	announced bool // it has sent a heartbeat

	conn     remoting.Conn // set once it must rejoin
	deadline int64         // of the rejoin
	lists    int           // member lists that must still leave it out
	pulling  bool          // it has rejoined
}

// A Verdict says how to respond to a pull.
type Verdict int

// The verdicts of AdmitPull.
const (
	Serve  Verdict = iota
	Reject         // the consumer is about to release the queue, or has done so
	Move           // respond with PULL_OFFSET_MOVED, which makes the consumer release this one queue
)

// Announced records the heartbeat of a consumer.
func (t *Table) Announced(conn uint64, group string) {
	t.withMember(conn, group, func(_ *formerGroup, m *member) { m.announced = true })
}

// Queried records that a consumer has read its offset from the new store, and starts at most at start. If rebalance is true, the
// caller must ask it to rebalance, because it may have released further queues meanwhile.
func (t *Table) Queried(conn uint64, group, topic string, queueID int32, start int64) (rebalance bool) {
	t.withMember(conn, group, func(_ *formerGroup, m *member) {
		at := key{group, topic, queueID}
		_, again := m.current[at]
		rebalance = t.byQueue && m.conn != nil && !again
		m.current[at] = start
		delete(t.next, at)
	})
	return rebalance
}

// Outdated reports whether a consumer's offset in a queue belongs to the replaced store.
func (t *Table) Outdated(conn uint64, group, topic string, queueID int32) (outdated bool) {
	t.withMember(conn, group, func(g *formerGroup, m *member) { outdated = t.outdated(g, m, key{group, topic, queueID}) })
	return outdated
}

func (t *Table) outdated(g *formerGroup, m *member, at key) bool {
	_, current := m.current[at]
	switch now := t.clock.NowMillis(); {
	case m.conn != nil:
		return now < m.deadline && (m.lists > 0 || !current)
	case current && m.announced: // otherwise it rejoins too, because that makes it send a heartbeat
		return false
	default:
		return g.missing > 0 && now < g.since+heartbeatMs
	}
}

// AdmitPull decides on a pull. reached is how far the group has got in this queue of the new store. The first outdated pull of a
// consumer begins its rejoin. If rebalance is true, the caller must ask the consumer to rebalance.
func (t *Table) AdmitPull(conn remoting.Conn, req *remoting.PullMessageRequest, reached int64) (verdict Verdict, rebalance bool) {
	at := key{string(req.ConsumerGroup), string(req.Topic), req.QueueID}
	t.withMember(conn.ID(), at.group, func(g *formerGroup, m *member) {
		if !t.outdated(g, m, at) {
			verdict = t.admitCurrent(m, at, req.QueueOffset, reached)
			return
		}
		if m.conn == nil && !t.stopping {
			t.beginRejoin(g, m, conn)
			g.missing--
			g.reconnected, rebalance = true, !t.byQueue
		}
		verdict = Reject
		if t.byQueue && m.conn != nil {
			verdict = Move
		}
	})
	return verdict, rebalance
}

// admitCurrent rejects an offset that a consumer cannot have reached since its rejoin. If the Go client releases a queue while the
// loop for it sleeps after an error, that loop pulls once more, and an empty response makes it commit its former offset.
func (t *Table) admitCurrent(m *member, at key, offset, reached int64) Verdict {
	if m.conn != nil && t.clock.NowMillis() < m.deadline {
		m.current[at] = max(m.current[at], reached)
		if offset > m.current[at] {
			return Reject
		}
	}
	m.pulling = true
	return Serve
}

// JustRejoined reports whether the loops of the queues that a consumer has released may still pull.
func (t *Table) JustRejoined(conn uint64, group string) (recent bool) {
	t.withMember(conn, group, func(_ *formerGroup, m *member) { recent = m.conn != nil && t.clock.NowMillis() < m.deadline })
	return recent
}

func (t *Table) beginRejoin(g *formerGroup, m *member, conn remoting.Conn) {
	*m = member{current: make(map[key]int64), conn: conn}
	g.slow = g.slow || t.byQueue || len(t.kept.ids[g.Name]) > 1
	if t.byQueue {
		m.deadline = t.clock.NowMillis() + moveMs
		return
	}
	// A rebalance asks for the member list once for each topic.
	m.deadline, m.lists = t.clock.NowMillis()+rejoinMs, len(g.Topics())
}

// RejoinByQueue chooses the rejoin for a cluster with several broker groups. Call it before any other method.
func (t *Table) RejoinByQueue() { t.byQueue = true }

// RejoinsByQueue reports whether RejoinByQueue was called.
func (t *Table) RejoinsByQueue() bool { return t.byQueue }

// Rejoin begins the rejoin of an online consumer. The caller must ask it to rebalance.
func (t *Table) Rejoin(group *client.ConsumerGroup, conn remoting.Conn) {
	t.Expect([]*client.ConsumerGroup{group}, nil)
	t.withMember(conn.ID(), group.Name, func(g *formerGroup, m *member) { t.beginRejoin(g, m, conn) })
}

// Heartbeat returns the former heartbeat of a broadcasting member that has not returned yet, or nil. Such a member never
// rebalances, so its own heartbeat may be 30 s away. That one also corrects the client ID if the group has several members.
func (t *Table) Heartbeat(group string) (beat *client.Beat) {
	t.withGroup(group, func(g *formerGroup) {
		if !g.Broadcast() || g.missing == 0 {
			return
		}
		g.missing--
		m := g.Members[g.missing]
		consumer := client.Consumer{Group: group, ConsumeType: g.ConsumeType, MessageModel: g.MessageModel, ConsumeFromWhere: g.ConsumeFromWhere}
		for _, s := range g.Subscriptions() {
			consumer.Subscriptions = append(consumer.Subscriptions, new(*s))
		}
		beat = &client.Beat{ClientID: m.ClientID, Language: m.Language, Version: m.Version, Consumers: []client.Consumer{consumer}}
	})
	return beat
}

// Excludes reports whether the member list that a consumer asks for must leave that consumer out.
func (t *Table) Excludes(conn uint64, group string) (excluded bool) {
	t.withMember(conn, group, func(_ *formerGroup, m *member) {
		excluded = m.lists > 0 && t.clock.NowMillis() < m.deadline
		if excluded {
			m.lists--
		}
	})
	return excluded
}

// Stop begins no further rejoins, and reports whether the running ones have ended. The server should not close before that,
// because a consumer without queues would not reconnect until its next heartbeat.
func (t *Table) Stop() (stopped bool) {
	if t == nil {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopping = true
	for _, m := range t.members {
		if m.conn != nil && !m.pulling && !m.conn.Closed() && t.clock.NowMillis() < m.deadline {
			return false
		}
	}
	return true
}

// Resume undoes Stop for a restarted server, whose connections have new IDs.
func (t *Table) Resume() {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopping = false
	clear(t.members)
}

func (t *Table) withGroup(name string, do func(*formerGroup)) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if g := t.groups[name]; g != nil {
		do(g)
	}
}

// withMember calls do under the lock if the group is a former clustering group.
func (t *Table) withMember(conn uint64, group string, do func(*formerGroup, *member)) {
	t.withGroup(group, func(g *formerGroup) {
		if g.Broadcast() {
			return
		}
		at := memberKey{g.Name, conn}
		if t.members[at] == nil {
			t.members[at] = &member{current: make(map[key]int64)}
		}
		do(g, t.members[at])
	})
}
