package client

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/remoting"
)

// Message models and consume types of RocketMQ, as heartbeats spell them.
const (
	Broadcasting     = "BROADCASTING"
	Clustering       = "CLUSTERING"
	ConsumeActively  = "CONSUME_ACTIVELY"
	ConsumePassively = "CONSUME_PASSIVELY"
	consumePop       = "CONSUME_POP"
)

// Member is one client connection in a group.
type Member struct {
	Conn     remoting.Conn
	ClientID string
	Language remoting.Language
	Version  int32
	// LastUpdate is the last heartbeat, ms of the wire clock, when the snapshot was taken.
	LastUpdate int64
	addr       netip.AddrPort // outlasts the connection

	// These are set for consumers.
	identity
	consumeType, messageModel string
}

// ConsumerGroup is a snapshot of a consumer group that is online.
type ConsumerGroup struct {
	Name             string
	ConsumeType      string
	MessageModel     string
	ConsumeFromWhere string
	Members          []Member // by client ID

	subscriptions map[string]*Subscription
	byMember      map[uint64]memberSubscriptions
	filters       map[string][]*filter.Filter // by topic
}

// Broadcast reports whether every member gets every record.
func (g *ConsumerGroup) Broadcast() bool { return g.MessageModel == Broadcasting }

// Subscription returns the group's newest subscription to a topic, or nil.
func (g *ConsumerGroup) Subscription(topic []byte) *Subscription {
	return g.subscriptions[string(topic)]
}

// MemberSubscription returns the subscription that the member on a connection announced for a topic, or nil.
func (g *ConsumerGroup) MemberSubscription(connID uint64, topic []byte) *Subscription {
	return g.byMember[connID].topics[string(topic)]
}

// Subscribes reports whether the group has any subscription.
func (g *ConsumerGroup) Subscribes() bool { return len(g.subscriptions) > 0 }

// Subscriptions returns the group's subscriptions, sorted by topic.
func (g *ConsumerGroup) Subscriptions() []*Subscription {
	list := slices.AppendSeq([]*Subscription{}, maps.Values(g.subscriptions))
	slices.SortFunc(list, func(a, b *Subscription) int { return cmp.Compare(a.Topic, b.Topic) })
	return list
}

// Topics returns the sorted topics to which any member subscribes. Subscriptions has only those of the last heartbeat.
func (g *ConsumerGroup) Topics() []string {
	topics := g.topicSet()
	slices.Sort(topics)
	return topics
}

// topicSet is Topics in no order.
func (g *ConsumerGroup) topicSet() []string {
	all := make(map[string]*Subscription, len(g.subscriptions))
	maps.Copy(all, g.subscriptions)
	for _, m := range g.byMember {
		maps.Copy(all, m.topics)
	}
	return slices.Collect(maps.Keys(all))
}

// ClientID returns the client ID of the member on a connection, or "".
func (g *ConsumerGroup) ClientID(connID uint64) string {
	for i := range g.Members {
		if g.Members[i].Conn.ID() == connID {
			return g.Members[i].ClientID
		}
	}
	return ""
}

// IsPushMember reports whether a connection belongs to a push consumer of the group.
func (g *ConsumerGroup) IsPushMember(connID uint64) bool {
	return slices.ContainsFunc(g.Members, func(m Member) bool {
		return m.Conn.ID() == connID && (m.consumeType == ConsumePassively || m.consumeType == consumePop)
	})
}

// ClientIDs returns the sorted, distinct client IDs by which the members divide the queues.
func (g *ConsumerGroup) ClientIDs() []string {
	ids := make([]string, 0, len(g.Members))
	for _, m := range g.Members {
		ids = append(ids, m.ClientID)
	}
	return slices.Compact(ids)
}

// consumers is the mutable state of a consumer group.
type consumers struct {
	name                                        string
	consumeType, messageModel, consumeFromWhere string
	notify                                      bool
	fingerprint                                 int32 // of the last heartbeat that carried subscriptions
	members                                     map[uint64]*Member
	subscriptions                               map[string]*Subscription
	byMember                                    map[uint64]memberSubscriptions // by connection
	heartbeats                                  uint64                         // full heartbeats so far
	beats                                       uint64                         // all heartbeats so far
	announced                                   map[string]announcement        // by topic
	conflicts                                   map[string]map[[2]string]bool  // logged conflicts, by topic
	view                                        *ConsumerGroup                 // nil when stale
	indexed                                     []string                       // its topics in Registry.subscribers
}

func newConsumers(name string) *consumers {
	return &consumers{
		name: name, members: make(map[uint64]*Member), byMember: make(map[uint64]memberSubscriptions),
		announced: make(map[string]announcement), conflicts: make(map[string]map[[2]string]bool),
	}
}

// join adds or refreshes a member and reports whether it is new.
func (g *consumers) join(m Member, c *Consumer) (added bool) {
	known := g.members[m.Conn.ID()]
	added = known == nil || known.ClientID != m.ClientID
	if added || g.consumeType != c.ConsumeType || g.messageModel != c.MessageModel || g.consumeFromWhere != c.ConsumeFromWhere {
		g.view = nil
	}
	g.consumeType = c.ConsumeType
	g.messageModel = c.MessageModel
	g.consumeFromWhere = c.ConsumeFromWhere
	g.notify = c.Notify
	if added {
		known = &m
		g.members[m.Conn.ID()] = known
	}
	known.LastUpdate = m.LastUpdate
	if known.consumeType != c.ConsumeType || known.messageModel != c.MessageModel {
		known.consumeType, known.messageModel = c.ConsumeType, c.MessageModel
		g.view = nil
	}
	return added
}

// snapshot returns the group as readers see it.
func (g *consumers) snapshot() *ConsumerGroup {
	return &ConsumerGroup{
		Name: g.name, ConsumeType: g.consumeType, MessageModel: g.messageModel, ConsumeFromWhere: g.consumeFromWhere,
		Members: sortedMembers(g.members), subscriptions: g.subscriptions, byMember: maps.Clone(g.byMember), filters: g.distinctFilters(),
	}
}

// conns returns the connections to notify of a change, or nil if the group takes no notifications.
func (g *consumers) conns() []remoting.Conn {
	if !g.notify || g.messageModel == Broadcasting {
		return nil
	}
	list := make([]remoting.Conn, 0, len(g.members))
	for _, m := range g.members {
		list = append(list, m.Conn)
	}
	return list
}

func sortedMembers(members map[uint64]*Member) []Member {
	list := make([]Member, 0, len(members))
	for _, m := range members {
		list = append(list, *m)
	}
	slices.SortFunc(list, func(a, b Member) int {
		return cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Conn.ID(), b.Conn.ID()))
	})
	return list
}
