package lanes

import (
	"bytes"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// Decider returns the decider for a group's read, or nil if the group gets all records. The caller must fix the end of
// the read first, or the decider could miss a row. s may be nil.
func (s *Service) Decider(groupName, stored string) decide.Decider {
	if s == nil || !s.refresh() {
		return nil
	}
	if g := s.groups.Get(groupName); g != nil && !g.ordinaryIn(stored) {
		if divided(stored) || lightname.Is(stored) || isRetryOf(stored, groupName) {
			return g
		}
		return nil
	}
	if b := s.bases.Get(groupName); b != nil && divided(stored) {
		return b
	}
	return nil
}

// DeciderFor is the decide.Source of lanes. Lanes do not divide lite pops.
func (s *Service) DeciderFor(groupName, stored string, how decide.How) decide.Decider {
	d := s.Decider(groupName, stored)
	switch g, isLane := d.(*group); {
	case how == decide.PopLite:
		return nil
	case isLane && how == decide.Pull:
		return (*pullingGroup)(g)
	case isLane && how == decide.PopInOrder:
		return (*orderedGroup)(g)
	}
	return d
}

// divided reports whether lanes apply to a topic.
func divided(name string) bool {
	return !message.IsDerived(name) && !lightname.Is(name) && !topic.Rule([]byte(name)).System
}

// laneOf returns the lane that a record of a topic asks for. A copy for a base asks for none.
func laneOf(v *message.View) []byte {
	name, _ := message.PropertyGet(v.Properties, message.PropertyLane)
	if len(name) == 0 || message.Addressee(v.Properties) != nil {
		return nil
	}
	return bytes.TrimSpace(name)
}

// A base judges the reads of a group that has or had lanes. It is immutable.
type base struct {
	s      *Service
	claims map[string][]claim // by the name of the lane
}

type claim struct {
	group *group
	row   *row
	span  *span
}

// Decide implements decide.Decider.
func (b *base) Decide(r *decide.Record) decide.Decision {
	left, undecided := b.judge(r.Stored, &r.View)
	switch {
	case b.s.missed.Load() != nil && laneOf(&r.View) != nil:
		return decide.Stop
	case left:
		return decide.LeaveOut
	case undecided != nil:
		undecided.mu.Lock()
		defer undecided.mu.Unlock()
		return undecided.await(r.Stored)
	}
	return decide.Take
}

// judge reports whether the base leaves a record out, or returns the open lane that must list the record's topic first.
func (b *base) judge(stored string, v *message.View) (left bool, undecided *group) {
	if b.s.outlivesSource(v) {
		return true, nil
	}
	for _, c := range b.claims[string(laneOf(v))] {
		switch {
		case v.CommitLogOffset < c.span.From || v.CommitLogOffset >= c.span.To:
		case c.row.covers(c.span, stored):
			return true, nil
		case c.span.To == endless:
			return false, c.group
		}
	}
	return false, nil
}

// A group judges the reads of a lane's group, and holds the lane's state that is not in the log.
type group struct {
	s    *Service
	name string
	row  atomic.Pointer[row]
	seen atomic.Int64 // when the lane last had a member, in ms

	mu       sync.Mutex         // guards the fields below
	barred   bool               // reads must stop: a row that depends on given or on the offsets is being written
	overdue  bool               // the members' time to finish has passed
	given    map[queueKey]int64 // the end of the records that reads have taken
	unlisted map[string]bool    // topics in which reads have stopped
	polled   map[string]bool    // topics that the members have asked for

	// Service.working guards these.
	graceEnds int64 // when overdue begins
	returnBy  int64 // until when the members of an earlier master are expected
}

func (s *Service) newGroup(r *row) *group {
	g := &group{s: s, name: r.Group, given: make(map[queueKey]int64), unlisted: make(map[string]bool), polled: make(map[string]bool)}
	g.row.Store(r)
	g.seen.Store(s.opts.Clock.NowMillis())
	return g
}

// ordinary reports whether the group is no lane any more.
func (g *group) ordinary() bool {
	r := g.row.Load()
	return r.Released != 0 && r.done()
}

// ordinaryIn is ordinary for one topic. The hand-over of retries may take hours, and concerns only the retry topics.
func (g *group) ordinaryIn(stored string) bool {
	if r := g.row.Load(); r.Released != 0 && !isRetry(stored) {
		return r.settled()
	}
	return g.ordinary()
}

// Decide implements decide.Decider.
func (g *group) Decide(r *decide.Record) decide.Decision { return g.decide(r, decide.Pop) }

// A pullingGroup stops at the messages that the lane's last close has given to the base, and does not skip them. A
// failover may lose the close and the copies, and a member would then commit past the messages on the new master.
type pullingGroup group

// Decide implements decide.Decider.
func (g *pullingGroup) Decide(r *decide.Record) decide.Decision {
	return (*group)(g).decide(r, decide.Pull)
}

// An orderedGroup gets no message again after a close. An ordered pop retries in place, and would use up the attempts of
// a message that the base should get.
type orderedGroup group

// Decide implements decide.Decider.
func (g *orderedGroup) Decide(r *decide.Record) decide.Decision {
	return (*group)(g).decide(r, decide.PopInOrder)
}

func (g *group) decide(r *decide.Record, how decide.How) decide.Decision {
	g.mu.Lock()
	defer g.mu.Unlock()
	state, at := g.row.Load(), r.CommitLogOffset
	if g.s.missed.Load() != nil {
		return decide.Stop
	}
	if g.s.isOrdinary(state, r.Stored, &r.View) {
		return decide.Take
	}
	for i := len(state.Spans) - 1; i >= 0; i-- {
		sp := &state.Spans[i]
		if from, to := sp.bounds(r.Stored); at >= from && at < to {
			return g.decideIn(state, sp, r, how)
		}
	}
	return decide.LeaveOut
}

// decideIn judges a record that lies within a span. The caller holds mu.
func (g *group) decideIn(state *row, sp *span, r *decide.Record, how decide.How) decide.Decision {
	retry, k := isRetry(r.Stored), queueKey{r.Stored, r.Queue}
	if !retry && (string(laneOf(&r.View)) != sp.Name || lightname.Is(r.Stored)) {
		return decide.LeaveOut
	}
	if retry && !g.s.ownsRetry(sp, &r.View) {
		return g.leaveOut()
	}
	open := sp.To == endless
	if !open {
		left := sp.leftIn(k)
		beyond := left == nil || left.Cut || r.CommitLogOffset >= left.Given
		switch {
		case beyond && how == decide.Pull && sp == state.last() && state.Released == 0:
			return decide.Stop
		case beyond, r.CommitLogOffset < left.Held:
			return g.leaveOut()
		}
	}
	switch {
	case g.barred, !open && (g.overdue || how == decide.PopInOrder):
		return decide.Stop
	case !retry && !state.covers(sp, r.Stored):
		return g.await(r.Stored)
	}
	g.given[k] = max(g.given[k], r.CommitLogOffset+1)
	return decide.Take
}

// leaveOut skips a record that now belongs to the base. While the row that says so may not be durable, the read stops.
func (g *group) leaveOut() decide.Decision {
	if g.barred {
		return decide.Stop
	}
	return decide.LeaveOut
}

// await stops a read until the row lists a topic. The caller holds mu.
func (g *group) await(stored string) decide.Decision {
	if !g.unlisted[stored] {
		g.unlisted[strings.Clone(stored)] = true
		g.s.loop.Wake()
	}
	return decide.Stop
}

func (g *group) bar(on bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.barred = on
}

// Reading notes that a group has a member, which need not send heartbeats. s may be nil.
func (s *Service) Reading(groupName, topicName string) {
	if s == nil || s.rows.Load() == nil {
		return
	}
	g := s.groups.Get(groupName)
	if g == nil {
		return
	}
	g.seen.Store(s.opts.Clock.NowMillis())
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.polled[topicName] && !lightname.Is(topicName) {
		g.polled[strings.Clone(topicName)] = true
	}
}

// StartOf returns where a lane without an offset begins in a queue, or offset.None for another group. The result
// overrides the members' preference, because the lane must not skip what the base leaves out. s and q may be nil.
func (s *Service) StartOf(groupName string, q *store.ConsumeQueue) int64 {
	if s == nil || q == nil || !s.refresh() {
		return offset.None
	}
	g := s.groups.Get(groupName)
	if g == nil || g.ordinaryIn(q.Topic()) {
		return offset.None
	}
	if !divided(q.Topic()) && !isRetryOf(q.Topic(), groupName) {
		return offset.None
	}
	for _, sp := range g.row.Load().Spans {
		if from, _ := sp.bounds(q.Topic()); !sp.Done {
			return q.Search(from)
		}
	}
	return offset.None
}

// Idle reports whether a group is a closed lane that has left nothing in a topic, whatever its offsets say. s may be nil.
func (s *Service) Idle(groupName, stored string) bool {
	if s == nil || !s.refresh() {
		return false
	}
	g := s.groups.Get(groupName)
	if g == nil || !divided(stored) {
		return false
	}
	r := g.row.Load()
	return r.Released == 0 && r.open() == nil && r.settled()
}

// Raise returns the offset at, raised for a closed lane past the retries that the base has got. A member that stays
// connected keeps committing the offset at which its reads stopped. s may be nil.
func (s *Service) Raise(groupName, stored []byte, queueID int32, at int64) int64 {
	if s == nil || s.rows.Load() == nil || !topicname.IsRetry(stored) {
		return at
	}
	g, q := s.groups.Get(string(groupName)), s.opts.Store.Queue(stored, queueID)
	if g == nil || q == nil || !isRetryOf(q.Topic(), g.name) {
		return at
	}
	r := g.row.Load()
	if !r.retired() {
		return at
	}
	return max(at, r.firstLeft(q))
}

// firstLeft returns the offset of the first retry in a queue that the hand-over has not passed, or offset.None.
func (r *row) firstLeft(q *store.ConsumeQueue) int64 {
	for i := range r.Spans {
		sp := &r.Spans[i]
		if sp.Done {
			continue
		}
		next := sp.RetriesFrom
		if left := sp.leftIn(keyOf(q)); left != nil {
			if held := q.Search(left.Held); held < q.Search(left.Given) {
				return held
			}
			next = left.Next
		}
		if first := q.Search(next); sp.RetriesTo == endless || first < q.Search(sp.RetriesTo) {
			return first
		}
	}
	return offset.None
}
