package staleoffsets

import (
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/remoting"
)

// Limits on the wire clock.
const (
	reconnectMs = 8_000  // for a consumer's first request; clients retry a pull after 3 s
	heartbeatMs = 35_000 // for its first heartbeat; clients send one every 30 s
	rejoinMs    = 10_000 // for releasing its queues and taking them again
)

// formerGroup is a push consumer group that was online when the store was replaced.
type formerGroup struct {
	*client.ConsumerGroup
	since       int64 // when the store was replaced
	missing     int   // members that have not begun to rejoin
	reconnected bool  // a member has pulled or popped
	registered  bool  // a member has sent a heartbeat
	needed      bool  // it has had unfinished messages, and TakeMissing has not reported it
}

func (g *formerGroup) awaited(now int64) bool {
	return !g.registered && (now < g.since+reconnectMs || (g.reconnected && now < g.since+heartbeatMs))
}

type memberKey struct {
	group string
	conn  uint64
}

// member is a connection of a former group.
type member struct {
	current map[key]bool  // queues whose offset it has read from the new store
	former  map[key]int64 // its pull offsets in those queues before the rejoin

	conn     remoting.Conn // set once it must rejoin
	deadline int64         // of the rejoin
	lists    int           // member lists that must still leave it out
	pulling  bool          // it has rejoined
}

// Expect records the push consumer groups that are online before the store is replaced. previous, which may be nil, adds those
// that have not returned since the replacement before.
func (t *Table) Expect(online []*client.ConsumerGroup, previous *Table) {
	groups := slices.Concat(previous.Returning(), online)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, g := range groups {
		if g.ConsumeType == client.ConsumePassively {
			t.groups[g.Name] = &formerGroup{ConsumerGroup: g, since: t.clock.NowMillis(), missing: len(g.Members)}
		}
	}
	if previous != nil {
		previous.mu.Lock()
		defer previous.mu.Unlock()
		next := maps.Clone(previous.next)
		maps.DeleteFunc(next, func(at key, _ int64) bool { return t.groups[at.group] == nil })
		maps.Copy(next, t.next)
		t.next = next
	}
}

// Returning lists the groups that are presumably still running but have not registered again. Like the other methods below, it
// accepts a nil Table.
func (t *Table) Returning() (groups []*client.ConsumerGroup) {
	if t == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, g := range t.groups {
		if g.awaited(t.clock.NowMillis()) {
			groups = append(groups, g.ConsumerGroup)
		}
	}
	return groups
}

// Reconnected records a pull or a pop of a group.
func (t *Table) Reconnected(group string) {
	t.withGroup(group, func(g *formerGroup) { g.reconnected = true })
}

// Disconnected undoes Reconnected.
func (t *Table) Disconnected(group string) {
	t.withGroup(group, func(g *formerGroup) { g.reconnected = false })
}

// Needed records that a group has unfinished messages.
func (t *Table) Needed(group string) {
	t.withGroup(group, func(g *formerGroup) { g.needed = true })
}

// TakeMissing returns the needed groups that have not reconnected in time, each only once.
func (t *Table) TakeMissing() (groups []string) {
	if t == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, g := range t.groups {
		if g.needed && !g.registered && !g.reconnected && !g.awaited(t.clock.NowMillis()) {
			g.needed = false
			groups = append(groups, name)
		}
	}
	slices.Sort(groups)
	return groups
}

// Registered records that the registry knows again whether a group is online.
func (t *Table) Registered(group string) {
	t.withGroup(group, func(g *formerGroup) { g.registered = true })
}

// Queried records that a consumer has read its offset from the new store.
func (t *Table) Queried(conn uint64, group, topic string, queueID int32) {
	t.withMember(conn, group, func(_ *formerGroup, m *member) {
		at := key{group, topic, queueID}
		m.current[at] = true
		if next, ok := t.next[at]; ok && m.conn != nil {
			collect.Put(&m.former, at, next)
		}
		delete(t.next, at)
	})
}

// IsFormerOffset reports whether a consumer that has just rejoined had this pull offset in the replaced store.
func (t *Table) IsFormerOffset(conn uint64, group, topic string, queueID int32, offset int64) (former bool) {
	t.withMember(conn, group, func(_ *formerGroup, m *member) {
		next, ok := m.former[key{group, topic, queueID}]
		former = ok && next == offset && t.clock.NowMillis() < m.deadline
	})
	return former
}

// Outdated reports whether a consumer's offset in a queue belongs to the replaced store.
func (t *Table) Outdated(conn uint64, group, topic string, queueID int32) (outdated bool) {
	t.withMember(conn, group, func(g *formerGroup, m *member) { outdated = t.outdated(g, m, key{group, topic, queueID}) })
	return outdated
}

func (t *Table) outdated(g *formerGroup, m *member, at key) bool {
	switch now := t.clock.NowMillis(); {
	case m.conn != nil:
		return now < m.deadline && (m.lists > 0 || !m.current[at])
	case m.current[at] && g.registered: // otherwise it rejoins too, because that makes it send a heartbeat
		return false
	default:
		return g.missing > 0 && now < g.since+heartbeatMs
	}
}

// AdmitPull reports whether a pull may be served. The first outdated pull of a consumer begins its rejoin, and the caller must
// then ask it to rebalance.
func (t *Table) AdmitPull(conn remoting.Conn, group, topic string, queueID int32) (admitted, rebalance bool) {
	admitted = true
	t.withMember(conn.ID(), group, func(g *formerGroup, m *member) {
		admitted = !t.outdated(g, m, key{group, topic, queueID})
		switch {
		case admitted:
			m.pulling = true
		case m.conn == nil && !t.stopping:
			// A rebalance asks for the member list once for each topic.
			*m = member{current: make(map[key]bool), conn: conn, deadline: t.clock.NowMillis() + rejoinMs, lists: len(g.Topics())}
			g.missing--
			g.reconnected, rebalance = true, true
		}
	})
	return admitted, rebalance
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
			t.members[at] = &member{current: make(map[key]bool)}
		}
		do(g, t.members[at])
	})
}
