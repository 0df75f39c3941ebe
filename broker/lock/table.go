package lock

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/metrics"
	"github.com/wheelmq/wheelmq/remoting"
)

// MaxLiveMillis is how long a lock outlives its last renewal
// (rocketmq.broker.rebalance.lockMaxLiveTime).
const MaxLiveMillis = 60_000

// Queue names one queue of one broker.
type Queue struct {
	Topic      string
	BrokerName string
	QueueID    int32
}

// Table holds the locks of all groups. It is safe for concurrent use.
type Table struct {
	wireClock   clock.Clock
	members     Members         // may be nil; all its methods but Rebalance are called under mu
	differences *difference.Set // set together with members
	tasks       *tasks.Group
	wake        tasks.Signal

	mu        sync.Mutex // guards the fields below
	changes   int64
	groups    map[string]map[Queue]held
	lastGrant map[member]int64 // ms
}

// NewTable returns an empty table on the wire clock. Expired locks take memory until Start is called.
func NewTable(wire clock.Clock) *Table {
	return &Table{wireClock: wire, tasks: tasks.New(wire), wake: tasks.NewSignal(), groups: make(map[string]map[Queue]held)}
}

// Register registers the table's metrics.
func (t *Table) Register(registry prometheus.Registerer) error {
	return metrics.Register(registry, "lock", metrics.Gauge("wheelmq_queue_locks", "Queues locked by orderly consumers.", t.Len))
}

// Lock is LockFrom for a client that is known only by its ID.
//
// Deprecated: use LockFrom, which tells processes with the same client ID apart.
func (t *Table) Lock(group, clientID string, queues []Queue) []Queue {
	return t.LockFrom(nil, group, clientID, queues)
}

// LockFrom takes or renews the queues that no other process holds, and returns them in request order.
func (t *Table) LockFrom(conn remoting.Conn, group, clientID string, queues []Queue) []Queue {
	now, requester := t.wireClock.NowMillis(), t.ownerAt(conn, group, clientID)
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.groups) == 0 {
		t.wake.Wake() // the expiry loop has no deadline
	}
	locks := collect.Inner(t.groups, group)
	t.changes++
	granted := make([]Queue, 0, len(queues))
	for _, queue := range queues {
		h, locked := locks[queue]
		if locked && h.process == 0 {
			h.owner = t.ownerAt(h.conn, group, h.clientID) // its heartbeat may have followed its request
		}
		// The old connection of a client may stay open for minutes after a network failure.
		abandoned := h.clientID == clientID && now-h.renewed >= departedMillis
		switch {
		case h.ownedBy(requester):
		case !locked, abandoned, t.expired(group, h, now):
			h = held{settles: now + handoverMillis}
		default:
			h.reject(requester, now)
			locks[queue] = h
			continue
		}
		h.renew(requester, now)
		locks[queue] = h
		granted = append(granted, queue)
	}
	if len(granted) > 0 {
		collect.Put(&t.lastGrant, member{group, clientID}, now)
	}
	if len(locks) == 0 {
		delete(t.groups, group)
	}
	return granted
}

func (t *Table) ownerAt(conn remoting.Conn, group, clientID string) owner {
	o := owner{clientID: clientID, conn: conn}
	if conn != nil && t.members != nil {
		o.process = t.members.Process(group, conn.ID())
	}
	return o
}

// Unlock is UnlockFrom for a client that is known only by its ID.
//
// Deprecated: use UnlockFrom, which tells processes with the same client ID apart.
func (t *Table) Unlock(group, clientID string, queues []Queue) {
	t.UnlockFrom(nil, group, clientID, queues)
}

// UnlockFrom releases the listed queues that the process holds, and notifies the group if a member waits for one.
func (t *Table) UnlockFrom(conn remoting.Conn, group, clientID string, queues []Queue) {
	requester, wanted := t.ownerAt(conn, group, clientID), false
	t.mu.Lock()
	t.changes++
	locks := t.groups[group]
	for _, queue := range queues {
		if h := locks[queue]; h.ownedBy(requester) {
			wanted = wanted || h.wanted
			delete(locks, queue)
		}
	}
	if len(locks) == 0 {
		delete(t.groups, group)
	}
	t.mu.Unlock()
	if wanted {
		t.notify(group)
	}
}

// Holder returns the client that has locked a queue, or "".
func (t *Table) Holder(group string, queue Queue) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if holder := t.groups[group][queue]; !t.expired(group, holder, t.wireClock.NowMillis()) {
		return holder.clientID
	}
	return ""
}

// AnyHeld reports whether the group holds a live lock, which means that it consumes in order.
func (t *Table) AnyHeld(group string) bool {
	now := t.wireClock.NowMillis()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, holder := range t.groups[group] {
		if !t.expired(group, holder, now) {
			return true
		}
	}
	return false
}

// HandingOver reports whether a member of the group has recently waited for a lock or acquired one. Nobody consumes a queue
// while its lock moves, so the age of its messages says nothing about the listeners.
func (t *Table) HandingOver(group string) bool {
	now := t.wireClock.NowMillis()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, holder := range t.groups[group] {
		if now < holder.settles {
			return true
		}
	}
	return false
}

// DeleteGroup forgets a group's locks.
func (t *Table) DeleteGroup(group string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.changes++
	delete(t.groups, group)
}

// Len returns the number of live locks.
func (t *Table) Len() (live int) {
	t.eachLive(func(Holder) { live++ })
	return live
}

func (t *Table) eachLive(visit func(Holder)) {
	now := t.wireClock.NowMillis()
	t.mu.Lock()
	defer t.mu.Unlock()
	for group, locks := range t.groups {
		for queue, h := range locks {
			if !t.expired(group, h, now) {
				visit(Holder{Group: group, ClientID: h.clientID, Queue: queue, AgeMs: now - h.renewed, Contested: h.contested})
			}
		}
	}
}
