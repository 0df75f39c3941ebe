package lock

import (
	"maps"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
)

// recheckMillis is how often the table checks whether the owner of an overdue lock has left.
const recheckMillis = 1000

// Follow makes the table release the locks of departed members early, and notify a group when one of its locks becomes
// free. Call it before any other method.
func (t *Table) Follow(members Members, differences *difference.Set) {
	t.members, t.differences = members, differences
}

// Start begins to expire locks in the background.
func (t *Table) Start() { t.tasks.Repeat(t.wake, t.expire) }

// Close stops the background work.
func (t *Table) Close() error { return t.tasks.Close() }

// expire removes the expired locks, and returns the time of the next check. Without a notification, the other members
// would ask for the queues again only at their next periodic rebalance, up to 20 s later.
func (t *Table) expire() (next int64) {
	t.mu.Lock()
	freed, next := t.sweep(t.wireClock.NowMillis())
	t.mu.Unlock()
	t.notify(freed...)
	return next
}

// sweep removes the expired locks, and returns their groups and the time of the next check. t.mu is held.
func (t *Table) sweep(now int64) (freed []string, next int64) {
	next = clock.Never
	for group, locks := range t.groups {
		before := len(locks)
		for queue, h := range locks {
			if t.expired(group, h, now) {
				delete(locks, queue)
			} else {
				next = min(next, max(h.renewed+departedMillis, now+recheckMillis))
			}
		}
		if len(locks) < before {
			t.changes++
			freed = append(freed, group)
		}
		if len(locks) == 0 {
			delete(t.groups, group)
		}
	}
	maps.DeleteFunc(t.lastGrant, func(_ member, ms int64) bool { return now-ms > MaxLiveMillis })
	return freed, next
}

// notify asks groups to rebalance. t.mu is not held.
func (t *Table) notify(groups ...string) {
	for _, group := range groups {
		if t.members != nil && t.differences.Use(difference.LocksReleasedEarly) {
			t.members.Rebalance([]byte(group))
		}
	}
}
