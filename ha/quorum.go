package ha

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wheelmq/wheelmq/store"
)

// slave is the master's record of one connection.
type slave struct {
	hello
	addr           netip.AddrPort
	native, secure bool
	disconnect     func()

	sent    atomic.Int64 // the log below is on its way
	awaited atomic.Bool  // puts wait for its reports
	asleep  atomic.Bool  // its sender waits for wake
	wake    chan struct{}
	level   chan struct{} // it has acknowledged all that was sent
	rate    meter

	// quorum.mu guards the rest.
	acked    int64     // noOffset before the first acknowledgement
	heard    time.Time // its last report
	caughtUp time.Time // it has everything that the log held then
	goal     int64     // the log's end at goalTime
	goalTime time.Time
	reached  bool // it has reached a goal
	joining  bool // awaited, so that it can be proposed for the set
}

// is reports whether two connections belong to one broker. RocketMQ's plain slaves have no id, only a host.
func (s *slave) is(other *slave) bool {
	return s.brokerID == other.brokerID && (s.brokerID != 0 || s.addr.Addr() == other.addr.Addr())
}

// measure updates caughtUp. Under load a slave never has the whole log, so it chases one goal after another.
func (s *slave) measure(end int64, now time.Time) {
	if s.acked >= s.goal {
		s.caughtUp = s.goalTime
		s.goal = end
		s.goalTime = now
		s.reached = true
	}
	if s.acked >= end {
		s.caughtUp = now
	}
}

// quorum knows which slave has how much of the log. It implements store.Replicas.
type quorum struct {
	store    *store.Store
	settings atomic.Pointer[Settings]
	slaves   atomic.Pointer[[]*slave] // replaced under mu
	tooFew   atomic.Pointer[error]
	complete atomic.Bool   // see Server.Unanimous
	review   chan struct{} // the in-sync set may need a change

	mu        sync.Mutex
	confirmed int64
	set       *inSync // nil in plain mode
}

func newQuorum(s *store.Store, term *Term) *quorum {
	q := &quorum{store: s, confirmed: s.Published(), review: make(chan struct{}, 1)}
	q.slaves.Store(&[]*slave{})
	if term != nil {
		q.set = &inSync{self: term.BrokerID, agreed: sorted(term.InSync), began: time.Now(), seen: map[int64]bool{}}
	}
	return q
}

func (q *quorum) all() []*slave { return *q.slaves.Load() }

// byID returns a broker's connection, or nil if it has none that counts.
func (q *quorum) byID(id int64) *slave {
	for _, s := range q.all() {
		if s.brokerID == id && !s.learner {
			return s
		}
	}
	return nil
}

// Grown implements store.Replicas.
func (q *quorum) Grown() (awaited bool) {
	for _, s := range q.all() {
		if s.asleep.Load() && s.asleep.CompareAndSwap(true, false) {
			signal(s.wake)
		}
		awaited = awaited || s.awaited.Load()
	}
	return awaited
}

// Admit implements store.Replicas.
func (q *quorum) Admit() error {
	if err := q.tooFew.Load(); err != nil {
		return *err
	}
	return nil
}

// Slowest implements store.Replicas. It leaves out WheelMQ's slaves, which hold progress back by themselves.
func (q *quorum) Slowest() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	slowest := int64(math.MaxInt64)
	for _, s := range q.all() {
		if !s.native {
			slowest = min(slowest, max(s.acked, 0))
		}
	}
	return slowest
}

// Confirm implements store.Replicas.
func (q *quorum) Confirm(end int64) int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	settings := q.settings.Load()
	held := min(end, q.heldByAny(settings.copies()))
	if settings.AllAck {
		held = min(held, q.heldByAll())
	}
	q.confirmed = max(q.confirmed, held)
	return min(end, q.confirmed)
}

// counts reports whether a slave's log is a copy that can take over. Caller holds mu.
func (q *quorum) counts(s *slave) bool {
	return !s.learner && (q.set == nil || slices.Contains(q.set.electable, s.brokerID))
}

// heldByAny returns how much of the log at least n slaves have. Caller holds mu.
func (q *quorum) heldByAny(n int) (held int64) {
	if n <= 0 {
		return math.MaxInt64
	}
	all := q.all()
	for _, candidate := range all {
		has := func(s *slave) bool { return q.counts(s) && s.acked >= candidate.acked }
		brokers := 0
		for i, s := range all {
			if has(s) && !slices.ContainsFunc(all[:i], func(twin *slave) bool { return twin.is(s) && has(twin) }) {
				brokers++
			}
		}
		if brokers >= n {
			held = max(held, candidate.acked)
		}
	}
	return held
}

// heldByAll returns how much of the log every electable or joining slave has, or noOffset. Caller holds mu.
func (q *quorum) heldByAll() int64 {
	held := int64(math.MaxInt64)
	for _, id := range q.set.electable {
		s := q.byID(id)
		if s == nil {
			return noOffset
		}
		held = min(held, s.acked)
	}
	for _, s := range q.all() {
		if s.joining {
			held = min(held, s.acked)
		}
	}
	return held
}

// change runs a change of the slaves, the set or the settings, and updates what derives from them.
func (q *quorum) change(change func()) {
	defer q.store.Reconfirm()
	q.mu.Lock()
	defer q.mu.Unlock()
	change()
	settings := q.settings.Load()
	if q.set != nil {
		q.set.update()
		q.complete.Store(settings.AllAck && q.heldByAll() != noOffset)
		var tooFew *error
		if n := 1 + len(q.set.electable); n < settings.MinInSyncReplicas {
			err := fmt.Errorf("%d in sync, minInSyncReplicas is %d", n, settings.MinInSyncReplicas)
			tooFew = &err
		}
		q.tooFew.Store(tooFew)
	}
	for _, s := range q.all() {
		s.awaited.Store((s.joining || q.counts(s)) && (settings.AllAck || settings.copies() > 0))
	}
}

// add registers a connection. It replaces an older one with the same id, whose end may never be noticed.
func (q *quorum) add(s *slave) {
	now := time.Now()
	s.acked = noOffset
	s.heard = now
	s.caughtUp = now
	s.goal = q.store.HeldEnd()
	s.goalTime = now
	q.change(func() {
		slaves := []*slave{s}
		for _, old := range q.all() {
			if s.brokerID != 0 && old.is(s) {
				s.caughtUp = old.caughtUp
				old.disconnect()
			} else {
				slaves = append(slaves, old)
			}
		}
		q.slaves.Store(&slaves)
		if q.set != nil && slices.Contains(q.set.electable, s.brokerID) {
			q.set.seen[s.brokerID] = true
		}
	})
}

func (q *quorum) remove(s *slave) {
	q.change(func() {
		slaves := slices.DeleteFunc(slices.Clone(q.all()), func(other *slave) bool { return other == s })
		q.slaves.Store(&slaves)
	})
	signal(q.review)
}

// acknowledge takes a slave's report.
func (q *quorum) acknowledge(s *slave, offset int64) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if offset < s.acked || offset > s.sent.Load() {
		return fmt.Errorf("it acknowledged offset %d, outside of [%d, %d]", offset, max(s.acked, 0), s.sent.Load())
	}
	first := !s.reached
	s.acked, s.heard = offset, time.Now()
	s.measure(q.store.HeldEnd(), s.heard)
	if first && s.reached {
		signal(q.review)
	}
	if s.awaited.Load() {
		if offset == s.sent.Load() {
			signal(s.level)
		}
		q.store.Reconfirm()
	}
	return nil
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
