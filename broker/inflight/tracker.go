package inflight

import (
	"maps"
	"sync"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/staleoffsets"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/store"
)

// Options configure a Tracker.
type Options struct {
	BrokerName string
	Clients    *client.Registry
	Groups     *subscription.Table
	Topics     *topic.Table
	Offsets    *offset.Table
	Store      *store.Store
	Polls      *longpoll.Service
	// InFlight returns the pop time of an in-flight message.
	InFlight func(at Place, offset int64) (popTime int64, ok bool)
	// Invisible, if not nil, counts a group's in-flight messages, and reports whether it has ever popped. Both survive a restart.
	Invisible func(group string) (messages int64, popped bool)
	// LiteWaiting, if not nil, returns a lite topic with messages for a client of a lite group, or "".
	LiteWaiting func(group, parent, clientID string) (name string, from, to int64)
	// Withholds, if not nil, reports whether a limit or a pause keeps further messages from a group, or from its member
	// unless clientID is "".
	Withholds func(group, clientID string) bool
	// Producers, if not nil, is transaction.Service.Awaited.
	Producers func() (waiting, timedOut []string)
	Rewound   *staleoffsets.Table // the groups from before a restart or reset, or nil
	WireClock clock.Clock         // paces nudges
	Log       logrus.FieldLogger
}

// Place is a queue as one consumer group reads it.
type Place struct {
	Group, Topic string
	QueueID      int32
}

// Tracker records deliveries and progress. It is safe for concurrent use.
type Tracker struct {
	opts  Options
	kick  tasks.Signal // returned by Changed
	pulls tasks.Signal // signals a pull

	mu       sync.Mutex // guards the fields below; never held across a call
	places   map[Place]*place
	sentBack map[string]int64 // messages, by group
	pops     map[string]*pops // by group
	silent   []string         // see NoteSilent
}

// place is a group's progress in a queue.
type place struct {
	next  int64 // end of the delivered offsets
	end   int64 // the offset after the last delivered message, or 0 if unknown
	given int64 // distinct delivered messages
	left  int64 // messages delivered to closed connections
	asks  int64 // pulls so far
	owner uint64
	chans map[uint64]*channel

	nudge pace
}

// channel is one connection's progress in a queue, which broadcasting groups need.
type channel struct {
	next  int64 // end of the delivered offsets
	given int64 // distinct delivered messages
	done  int64 // end of the finished offsets, if broadcasting
}

// New returns an empty Tracker.
func New(opts Options) *Tracker {
	return &Tracker{
		opts: opts, kick: tasks.NewSignal(), pulls: tasks.NewSignal(),
		places: make(map[Place]*place), sentBack: make(map[string]int64),
		pops: make(map[string]*pops),
	}
}

// Changed returns a channel that signals possible progress.
func (t *Tracker) Changed() <-chan struct{} { return t.kick }

func (t *Tracker) changed() {
	t.kick.Wake()
	t.pulls.Wake()
}

// Asked records a pull request.
func (t *Tracker) Asked(at Place, conn uint64, offset int64) {
	t.opts.Rewound.Reconnected(at.Group)
	t.mu.Lock()
	p, c := t.find(at, conn)
	p.asks++
	p.owner = conn
	// A client that rewinds must finish those messages again.
	c.done = min(c.done, offset)
	t.mu.Unlock()
	t.changed()
}

// Given records a pull reply with messages in [from, next).
func (t *Tracker) Given(at Place, conn uint64, from, next, messages int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, c := t.find(at, conn)
	p.given += fresh(from, next, p.next, messages)
	c.given += fresh(from, next, c.next, messages)
	p.next, c.next = max(p.next, next), max(c.next, next)
}

// GivenLast records the offset of a reply's last message. Call it before Given, or Consumed could count the new messages in between.
func (t *Tracker) GivenLast(at Place, offset int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.places[at]; p != nil {
		p.end = max(p.end, offset+1)
	}
}

// Unfinished reports whether a group has not yet committed a message that it has pulled from a queue. It accepts a nil Tracker.
func (t *Tracker) Unfinished(at Place) bool {
	if t == nil {
		return false
	}
	done := t.committed(at)
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.places[at] != nil && t.places[at].end > done
}

// fresh estimates how many of the messages in [from, next) lie at or after known.
func fresh(from, next, known, messages int64) int64 {
	if from >= known {
		return messages
	}
	return min(messages, max(0, next-known))
}

// SentBack records a CONSUMER_SEND_MSG_BACK.
func (t *Tracker) SentBack(group string) {
	t.mu.Lock()
	t.sentBack[group]++
	t.mu.Unlock()
	t.changed()
}

// ConnClosed forgets a connection.
func (t *Tracker) ConnClosed(conn uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for at, p := range t.places {
		if p.owner == conn {
			t.opts.Rewound.Disconnected(at.Group)
		}
		if c := p.chans[conn]; c != nil {
			p.left += c.given
			delete(p.chans, conn)
		}
	}
	for _, p := range t.pops {
		p.disconnect(conn)
	}
}

// Clear restarts the counts of consumed messages, after all queues have been emptied.
func (t *Tracker) Clear() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.places {
		p.given, p.left = 0, 0
		for _, c := range p.chans {
			c.given = 0
		}
	}
	clear(t.sentBack)
	for _, p := range t.pops {
		p.acked = 0
		clear(p.flights)
	}
	t.silent = nil
}

// DeleteTopic forgets a topic. Like DeleteGroup, it accepts a nil Tracker.
func (t *Tracker) DeleteTopic(topic string) {
	t.forget(func(at Place) bool { return at.Topic == topic })
}

// DeleteGroup forgets a group.
func (t *Tracker) DeleteGroup(group string) {
	t.forget(func(at Place) bool { return at.Group == group })
	if t != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.pops, group)
	}
}

func (t *Tracker) forget(gone func(Place) bool) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.places, func(at Place, _ *place) bool { return gone(at) })
	for _, p := range t.pops {
		p.forget(gone)
	}
}

// find returns the state of a place and of a connection in it. t.mu is held.
func (t *Tracker) find(at Place, conn uint64) (*place, *channel) {
	p := t.places[at]
	if p == nil {
		p = &place{chans: make(map[uint64]*channel)}
		t.places[at] = p
	}
	c := p.chans[conn]
	if c == nil {
		c = &channel{}
		p.chans[conn] = c
	}
	return p, c
}

// committed returns a clustering group's offset, or 0.
func (t *Tracker) committed(at Place) int64 {
	return max(0, t.opts.Offsets.Query([]byte(at.Group), []byte(at.Topic), at.QueueID))
}

// end returns the offset after the last message that matches f, searching back to reached. A nil f matches all.
func (t *Tracker) end(at Place, reached int64, f *filter.Filter) (end int64) {
	q := t.opts.Store.Queue([]byte(at.Topic), at.QueueID)
	if q == nil {
		return 0
	}
	end = q.Max()
	for ; end > max(reached, q.Min()); end-- {
		if u, ok := q.Unit(end - 1); !ok || f == nil || f.IsAll() || f.MatchStored(t.opts.Store, u) {
			return end
		}
	}
	return min(end, reached) // messages that have left the queue are no work
}
