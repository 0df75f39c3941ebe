package offset

import (
	"slices"

	"github.com/wheelmq/wheelmq/internal/base/collect"
)

// A client that seeks asks the broker for offsets first. This file remembers such lookups, so that the rewind guard does not
// mistake the new position for one from before the rewind.

// recentLookups bounds the results kept of one lookup. A seek uses its result at once, while a monitor asks for ever.
const recentLookups = 16

// A lookup is a kind of offset that a connection has asked for in a queue since the rewind.
type lookup struct {
	Reader
	kind lookupKind
}

type lookupKind uint8

const (
	queuePosition   lookupKind = iota // a search by time, or a new group's start
	queueMaximum                      // a start at the end, a seek, or monitoring
	queueMinimum                      // recorded as offset 0
	statisticEnd                      // a queue's end in the statistics of a topic or a group
	statisticCommit                   // a committed offset in the statistics of a group
	lostPosition                      // not a lookup: an offset from which MoveOutOfLoss has moved a consumer
	rejectedCommit                    // not a lookup: an offset that LowerCommit has rejected
)

// LookedUp notes that a connection has asked for an offset. Unlike Give, it does not vouch for lower offsets: an application
// may monitor its lag over the connection of a consumer that still has its old position.
func (t *Table) LookedUp(r Reader, offset int64) { t.noteForPull(r, queuePosition, offset) }

// LookedUpStatistics is LookedUp for a row of a topic's or a group's statistics. committed may be None. The offsets count
// only for HasLookedUp.
func (t *Table) LookedUpStatistics(r Reader, committed, end int64) {
	t.note(lookup{r, statisticCommit}, committed)
	t.note(lookup{r, statisticEnd}, end)
}

// LookedUpMin notes that a connection has asked for a queue's minimum offset.
func (t *Table) LookedUpMin(r Reader) { t.note(lookup{r, queueMinimum}, 0) }

// LookedUpMax is LookedUp for a queue's maximum offset. After the minimum, it sets the range for AcceptSeek.
func (t *Table) LookedUpMax(r Reader, offset int64) {
	if g := t.guard.Load(); g != nil && g.has(lookup{r, queueMinimum}, 0) {
		t.Give(r, offset)
	}
	t.noteForPull(r, queueMaximum, offset)
}

// AcceptSeek trusts the offset of a lite pull consumer whose connection has asked for both ends of the queue. That consumer
// does so only in seek, which may go anywhere between them. The other consumers offer these queries for monitoring.
func (t *Table) AcceptSeek(r Reader, offset int64) {
	if g := t.guard.Load(); g != nil && offset <= g.get(r.anyGroup()) {
		t.Give(r, offset)
	}
}

// HasLookedUp reports whether a connection has recently got exactly this offset in response to a query.
func (t *Table) HasLookedUp(r Reader, offset int64) bool {
	g := t.guard.Load()
	return g != nil && (g.found(r, offset) || g.isLatest(lookup{r, statisticEnd}, offset) || g.has(lookup{r, statisticCommit}, offset))
}

func (t *Table) noteForPull(r Reader, kind lookupKind, offset int64) {
	t.note(lookup{r, kind}, offset)
	t.note(lookup{r.anyConn(), kind}, offset) // for the other connections, and for a proxy, whose pulls have none
}

func (t *Table) note(l lookup, offset int64) {
	g := t.guard.Load()
	if g == nil || t.standby.Load() {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.told) >= maxGiven {
		clear(g.told)
	}
	recent := slices.DeleteFunc(g.told[l], func(known int64) bool { return known == offset })
	if len(recent) == recentLookups {
		recent = slices.Delete(recent, 0, 1)
	}
	collect.Put(&g.told, l, append(recent, offset))
}

func (g *guard) has(l lookup, offset int64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Contains(g.told[l], offset)
}

func (g *guard) isLatest(l lookup, offset int64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	recent := g.told[l]
	return len(recent) > 0 && recent[len(recent)-1] == offset
}

func (g *guard) count(l lookup) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.told[l])
}

// found reports whether an offset is the result of a connection's search, or the queue's end as it last saw it. Earlier ends
// do not count, because the end of a growing queue passes every old position.
func (g *guard) found(conn Reader, offset int64) bool {
	return g.has(lookup{conn, queuePosition}, offset) || g.isLatest(lookup{conn, queueMaximum}, offset)
}

// reported reports whether an offset is a recent result of a search or of a query for the queue's end. Earlier ends count,
// because the consumers of a process or a proxy start at the same time.
func (g *guard) reported(conn Reader, offset int64) bool {
	return g.has(lookup{conn, queuePosition}, offset) || g.has(lookup{conn, queueMaximum}, offset)
}

// seeks reports whether a client that is not known to keep its own offsets has got its offset from a lookup.
func (t *Table) seeks(g *guard, r Reader, offset, committed int64) bool {
	if committed == None {
		return g.reported(r.anyGroup(), offset)
	}
	// A push consumer cannot seek, so its application's lookups are only monitoring.
	return !t.isPush(r) && g.found(r.anyGroup(), offset)
}
