package client

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/wheelmq/wheelmq/remoting"
)

// These bound the memory of a history: the former members of one group, and of all groups.
const maxFormerOfGroup, maxFormer = 64, 16_384

// A history remembers the members that have left each consumer group. The zero value is ready.
type history struct {
	groups map[string][]formerMember // in the order of departure
	size   int
	left   uint64 // counts the departures
}

type formerMember struct {
	clientID         string
	addr             netip.AddrPort
	joinedMs, leftMs int64
	number           uint64 // of the departure
}

// add records a departure. A full group loses the oldest entry of the host with the most entries, so that a crash loop does
// not push out the one visit of a stray process.
func (h *history) add(group string, m *Member, nowMs int64) {
	if h.size >= maxFormer {
		h.keepLatest(maxFormer / 2)
	}
	list := h.groups[group]
	if len(list) == maxFormerOfGroup {
		visits, most := make(map[netip.Addr]int, maxFormerOfGroup), 0
		for _, f := range list {
			visits[f.addr.Addr()]++
			most = max(most, visits[f.addr.Addr()])
		}
		i := slices.IndexFunc(list, func(f formerMember) bool { return visits[f.addr.Addr()] == most })
		list = slices.Delete(list, i, i+1)
		h.size--
	}
	if h.groups == nil {
		h.groups = make(map[string][]formerMember)
	}
	h.left++
	h.size++
	h.groups[group] = append(list, formerMember{m.ClientID, m.addr, m.joinedMs, nowMs, h.left})
}

// keepLatest forgets all but the last n departures.
func (h *history) keepLatest(n uint64) {
	h.size = 0
	for group, list := range h.groups {
		// The clone frees the room of the others.
		h.groups[group] = slices.Clone(slices.DeleteFunc(list, func(f formerMember) bool { return f.number+n <= h.left }))
		h.size += len(h.groups[group])
	}
	maps.DeleteFunc(h.groups, func(_ string, list []formerMember) bool { return len(list) == 0 })
}

func (h *history) forget(group string) {
	h.size -= len(h.groups[group])
	delete(h.groups, group)
}

// noteLeave records and logs that a member, which may be nil, has left a group. r.mu is held.
func (r *Registry) noteLeave(group string, m *Member) {
	if m == nil || r.expected.leaving != nil { // the members of a stopping broker have not left
		return
	}
	now := r.opts.WireClock.NowMillis()
	r.history.add(group, m, now)
	r.memberLog.add("a consumer left its group", group, m, now)
}

// FormerMembers returns the members that have recently left a consumer group, the latest first.
func (r *Registry) FormerMembers(group string) []remoting.FormerMember {
	r.mu.RLock()
	defer r.mu.RUnlock()
	list := []remoting.FormerMember{}
	for _, f := range slices.Backward(r.history.groups[group]) {
		list = append(list, remoting.FormerMember{ClientID: f.clientID, Addr: f.addr.String(), JoinedMs: f.joinedMs, LeftMs: f.leftMs})
	}
	return list
}
