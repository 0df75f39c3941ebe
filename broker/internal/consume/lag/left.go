package lag

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/internal/consume/expiry"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/store"
)

// These limits bound the reads of one count. Unread records count as left, so only a count of 0 is always exact.
const (
	wantedPerQueue = 100
	wantedInAll    = 10_000
	readsPerQueue  = 1 << 16
	// longRun is the least number of unwanted records that is remembered as a run, for the next count to skip.
	longRun = 1024
)

// Left counts the stored messages that groups would still receive. Lag is a distance between offsets in the topics that a
// group's members name. Left looks at every queue that a group has begun, and at the records themselves.
type Left struct {
	Meter   Meter
	Store   *store.Store
	Topics  *topic.Table
	Groups  *subscription.Table
	Clients *client.Registry
	Light   offset.Light
	Pops    *pop.Service
	Expiry  *expiry.Service
	// Deleted reports whether nothing but offsets is left of a group. Such a group receives no more messages.
	Deleted func(group string) bool

	mu   sync.Mutex // one count at a time; guards runs
	runs map[place]run
}

// Rest is what a group has left in a topic or light queue.
type Rest struct {
	Group, Topic string
	Messages     int64
	Hidden       int64 // the part of Messages in queues that a shrink keeps from consumers
}

type pair struct{ group, topic string }

type place struct {
	pair
	queueID int32
}

// A run is a stretch of a queue in which a reader wants nothing.
type run struct {
	selection
	from   int64 // a queue offset
	logEnd int64 // a log offset, which stays valid if the topic is recreated
}

// Each visits every group with each topic and light queue that the group reads. Each may wait for the disk. visit must not wait.
func (l *Left) Each(visit func(Rest)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := count{Left: l, nextRuns: make(map[place]run)}
	l.Meter.Lite.DoubtNoLag()
	pairs := l.pairs()
	l.Light.Each(func(group, name string, at int64) {
		if q, _ := l.Store.Light(name); max(at, q.Min) < q.Max {
			pairs[pair{group, name}] = true
		} else {
			visit(Rest{Group: group, Topic: name})
		}
	})
	for p := range pairs {
		if l.consumes(p.group) {
			visit(c.rest(p))
		}
	}
	l.runs = c.nextRuns
}

// consumes reports whether a group belongs to an application that may still receive messages.
func (l *Left) consumes(group string) bool { return !l.Groups.System(group) && !l.Deleted(group) }

// pairs returns who reads what, without the offsets in Light.
func (l *Left) pairs() map[pair]bool {
	begun := l.Meter.Offsets.Begun()
	pairs := make(map[pair]bool)
	for _, group := range l.groups(slices.Collect(maps.Keys(begun))) {
		names := slices.Concat(begun[group], l.Meter.Lanes.OpenTopics(group))
		if online := l.Clients.Group([]byte(group)); online != nil {
			names = append(names, online.Topics()...)
		}
		for _, name := range slices.Concat(names, l.Meter.complete(group, slices.Clone(names), nil)) {
			pairs[pair{group, name}] = true
		}
	}
	return pairs
}

// groups adds the groups that are defined or connected to some names.
func (l *Left) groups(names []string) []string {
	names = append(names, l.Clients.Groups("")...)
	names = slices.AppendSeq(names, maps.Keys(l.Groups.Rows()))
	slices.Sort(names)
	return slices.Compact(names)
}

// count is one call of Each.
type count struct {
	*Left
	found    int64
	nextRuns map[place]run
}

func (c *count) rest(p pair) Rest {
	rest := Rest{Group: p.group, Topic: p.topic}
	switch parent := c.Meter.Lite.Parent(p.group); {
	case parent == "":
	case parent == p.topic:
		behind := c.Meter.Lite.Lag(p.group)
		rest.Messages = behind.Messages
		if c.Groups.KeepsExpired(p.group) {
			rest.Messages += behind.Expired
		}
		return rest
	case strings.HasPrefix(p.topic, lightname.PrefixOf(parent)):
		return rest // the parent stands for its lite topics
	}
	config := c.Topics.Readable([]byte(p.topic))
	if config == nil {
		return rest
	}
	for _, q := range c.Store.Queues(p.topic) {
		hidden := q.QueueID() >= config.ReadQueueNums
		if hidden && !c.hasBegun(p.group, q) {
			continue
		}
		n, searching := c.inQueue(c.readerOf(p.group, q))
		rest.Messages += n
		if hidden && !searching {
			rest.Hidden += n
		}
	}
	return rest
}

// hasBegun reports whether a group has a position in a queue. A lane has one from the moment that it opens.
func (c *count) hasBegun(group string, q *store.ConsumeQueue) bool {
	return c.Meter.Offsets.Query([]byte(group), []byte(q.Topic()), q.QueueID()) != offset.None || c.Meter.Lanes.StartOf(group, q) != offset.None
}

// inQueue counts what a reader has left. searching means that no record so far was wanted, and the next count reads on.
func (c *count) inQueue(r *reader) (left int64, searching bool) {
	at, end := c.passUnwanted(r), r.Stored.Max()
	for last := min(end, at+longRun); at < last && left < wantedPerQueue && c.found < wantedInAll; at++ {
		if r.wants(at) {
			left++
			c.found++
		}
	}
	searching = left == 0 && at < end && c.found < wantedInAll && r.Popped.InFlight == 0
	left += end - at
	if !r.keepsExpired {
		expired, _ := c.Expiry.Backlog(r.Stored, at, end)
		left -= expired
	}
	// Only an unordered pop moves the offset past the messages in flight.
	return left + r.Popped.InFlight - r.Popped.InOrder, searching
}

// passUnwanted returns the offset of the first record that a reader may want.
func (c *count) passUnwanted(r *reader) int64 {
	at := r.from
	if known, ok := c.runs[r.place]; ok && known.from <= at && known.equal(r.selection) {
		at = max(at, r.Stored.Search(known.logEnd))
	}
	for last := min(r.Stored.Max(), at+readsPerQueue); at < last && c.found < wantedInAll && !r.wants(at); {
		at++
	}
	if at-r.from < longRun {
		return at
	}
	if u, ok := r.Stored.Unit(at - 1); ok {
		c.nextRuns[r.place] = run{selection: r.selection, from: r.from, logEnd: u.CommitLogOffset + 1}
	}
	return at
}
