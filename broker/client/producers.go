package client

import (
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/remoting"
)

// producerChannel is a producer's connection with the number of its groups.
type producerChannel struct {
	conn   remoting.Conn
	groups int
}

// addProducer adds or refreshes a client in a producer group. r.mu is held.
func (r *Registry) addProducer(group string, member Member, proxied bool) {
	member.proxied = proxied
	members := collect.Inner(r.producers, group)
	r.identifySender(member.Conn, group, member.ClientID)
	known := members[member.Conn.ID()]
	members[member.Conn.ID()] = &member
	r.producing.Add(member.Conn.ID(), group)
	if known != nil {
		if known.ClientID == member.ClientID {
			return
		}
		r.releaseChannel(known)
	}
	channels := collect.Inner(r.channels, member.ClientID)
	if channels[member.Conn.ID()] == nil {
		channels[member.Conn.ID()] = &producerChannel{conn: member.Conn}
	}
	channels[member.Conn.ID()].groups++
}

// leaveProducers takes connections out of a producer group. r.mu is held.
func (r *Registry) leaveProducers(group string, connIDs ...uint64) {
	members := r.producers[group]
	for _, id := range connIDs {
		if m := members[id]; m != nil {
			delete(members, id)
			r.producing.Remove(id, group)
			r.releaseChannel(m)
		}
	}
	if len(members) == 0 {
		delete(r.producers, group)
	}
}

// releaseChannel removes a connection from one group. r.mu is held.
func (r *Registry) releaseChannel(m *Member) {
	channels := r.channels[m.ClientID]
	c := channels[m.Conn.ID()]
	if c == nil {
		return
	}
	c.groups--
	if c.groups == 0 {
		delete(channels, m.Conn.ID())
	}
	if len(channels) == 0 {
		delete(r.channels, m.ClientID)
	}
}

// ProducerConn returns the newest open connection of a producer, or nil.
func (r *Registry) ProducerConn(clientID string) remoting.Conn {
	r.mu.RLock()
	defer r.mu.RUnlock()
	var found remoting.Conn
	for _, c := range r.channels[clientID] {
		if !c.conn.Closed() && (found == nil || found.ID() < c.conn.ID()) {
			found = c.conn
		}
	}
	return found
}

// Producers returns the members of a producer group, by client ID; nil when it has none.
func (r *Registry) Producers(group string) []Member {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if members := r.producers[group]; members != nil {
		return sortedMembers(members)
	}
	return nil
}

// AllProducers returns every producer group's members.
func (r *Registry) AllProducers() map[string][]Member {
	r.mu.RLock()
	defer r.mu.RUnlock()
	all := make(map[string][]Member, len(r.producers))
	for group, members := range r.producers {
		all[group] = sortedMembers(members)
	}
	return all
}
