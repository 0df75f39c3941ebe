package lock

import (
	"maps"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/metrics"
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

type held struct {
	clientID string
	renewed  int64 // ms
}

func (h held) expired(now int64) bool { return now-h.renewed > MaxLiveMillis }

// Table holds the locks of all groups. It is safe for concurrent use.
type Table struct {
	wireClock clock.Clock
	mu        sync.Mutex // guards the fields below
	changes   int64
	swept     int64 // time of the last sweep, ms
	groups    map[string]map[Queue]held
}

// NewTable returns an empty table on the wire clock.
func NewTable(wire clock.Clock) *Table {
	return &Table{wireClock: wire, groups: make(map[string]map[Queue]held)}
}

// Register registers the table's metrics.
func (t *Table) Register(registry prometheus.Registerer) error {
	return metrics.Register(registry, "lock", metrics.Gauge("wheelmq_queue_locks", "Queues locked by orderly consumers.", t.Len))
}

// Lock takes or renews the queues that no other client holds, and returns them in request order.
func (t *Table) Lock(group, clientID string, queues []Queue) []Queue {
	now := t.wireClock.NowMillis()
	t.mu.Lock()
	defer t.mu.Unlock()
	if now-t.swept > MaxLiveMillis {
		t.sweep(now)
	}
	locks := collect.Inner(t.groups, group)
	t.changes++
	granted := make([]Queue, 0, len(queues))
	for _, queue := range queues {
		if holder, ok := locks[queue]; ok && holder.clientID != clientID && !holder.expired(now) {
			continue
		}
		locks[queue] = held{clientID: clientID, renewed: now}
		granted = append(granted, queue)
	}
	if len(locks) == 0 {
		delete(t.groups, group)
	}
	return granted
}

// Unlock releases the listed queues that the client holds.
func (t *Table) Unlock(group, clientID string, queues []Queue) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.changes++
	locks := t.groups[group]
	for _, queue := range queues {
		if locks[queue].clientID == clientID {
			delete(locks, queue)
		}
	}
	if len(locks) == 0 {
		delete(t.groups, group)
	}
}

// Holder returns the client that has locked a queue, or "".
func (t *Table) Holder(group string, queue Queue) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if holder := t.groups[group][queue]; !holder.expired(t.wireClock.NowMillis()) {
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
		if !holder.expired(now) {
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
func (t *Table) Len() int {
	now := t.wireClock.NowMillis()
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sweep(now)
}

// sweep forgets the expired locks and counts the others. t.mu is held.
func (t *Table) sweep(now int64) (live int) {
	t.swept = now
	for group, locks := range t.groups {
		maps.DeleteFunc(locks, func(_ Queue, holder held) bool { return holder.expired(now) })
		if len(locks) == 0 {
			delete(t.groups, group)
		}
		live += len(locks)
	}
	return live
}
