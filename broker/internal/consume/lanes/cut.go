package lanes

import (
	"context"
	"errors"
	"slices"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/internal/consume/retries"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// queuesOf returns the queues in which a span may have left something.
func (s *Service) queuesOf(r *row, sp *span) (queues []*store.ConsumeQueue) {
	names := s.retryTopics(r)
	for name := range r.Topics {
		if !sp.Settled && r.covers(sp, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		queues = append(queues, s.opts.Store.Queues(name)...)
	}
	return queues
}

// retryTopics returns the names that the retry topics of a lane's group may have.
func (s *Service) retryTopics(r *row) []string {
	names := slices.DeleteFunc(s.opts.Offsets.Topics(r.Group), func(name string) bool { return !isRetryOf(name, r.Group) })
	names = append(names, message.PrefixRetry+r.Group)
	for name := range r.Topics {
		names = append(names, pop.RetryTopic(r.Group, name, false), pop.RetryTopic(r.Group, name, true))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func keyOf(q *store.ConsumeQueue) queueKey { return queueKey{q.Topic(), q.QueueID()} }

func (s *Service) unfinished(name string, k queueKey) pop.Unfinished {
	return s.opts.Pops.Unfinished(pop.Key{Group: name, Topic: k.Topic, QueueID: k.ID})
}

func (s *Service) committed(name string, q *store.ConsumeQueue) int64 {
	return s.opts.Offsets.Query([]byte(name), []byte(q.Topic()), q.QueueID())
}

// advance raises a group's offset.
func (s *Service) advance(name string, q *store.ConsumeQueue, to int64) {
	if s.committed(name, q) < to {
		s.opts.Offsets.Commit([]byte(name), []byte(q.Topic()), q.QueueID(), to)
	}
}

// logOffset converts a queue offset to a log offset just past the start of the previous record, or to 0 without one.
func logOffset(q *store.ConsumeQueue, at int64) int64 {
	if at == offset.None {
		return 0
	}
	if u, ok := q.Unit(min(at, q.Max()) - 1); ok {
		return u.CommitLogOffset + 1
	}
	return 0
}

// owns reports whether a record within the bounds of a span is the lane's.
func (s *Service) owns(r *row, sp *span, stored string, v *message.View) bool {
	if isRetry(stored) {
		foreign := retries.Ambiguous(stored) && retries.IsForeign(v, r.Group)
		return !foreign && !s.isOrdinary(r, stored, v) && s.ownsRetry(sp, v)
	}
	return string(laneOf(v)) == sp.Name
}

// noteGiven records in a closing span how far the members have got in each queue. The caller has barred the group.
func (s *Service) noteGiven(g *group, r *row, sp *span) {
	online := s.opts.Clients.Group([]byte(g.name))
	for _, q := range s.queuesOf(r, sp) {
		k := keyOf(q)
		from, _ := sp.bounds(k.Topic)
		consumed := max(from, logOffset(q, s.committed(g.name, q)))
		// A member may hold messages from before a kill or a failover, which g.given does not know.
		popped := s.unfinished(g.name, k)
		pulled := logOffset(q, max(popped.End, s.opts.Offsets.QueryPulled([]byte(g.name), []byte(k.Topic), k.ID)))
		g.mu.Lock()
		given := max(consumed, pulled, g.given[k])
		g.mu.Unlock()
		switch {
		case given == from:
			continue
		case online != nil && online.Broadcast():
			consumed = given // broadcasting members commit nothing
		case popped.InFlight > 0:
			consumed = from // a slave may lack both the pops in flight and the offset past them
		}
		sp.Left = append(sp.Left, leftover{queueKey: k, Held: consumed, Given: given, Next: given, Cut: consumed == given})
	}
}

// Given is how far the members of a lane have read a queue, as a clean stop saves it.
type Given struct {
	Group, Topic string
	QueueID      int32
	End          int64 // a log offset
}

// Given returns how far the members of all lanes have read.
func (s *Service) Given() (list []Given) {
	for name, g := range s.groups.All() {
		g.mu.Lock()
		for k, end := range g.given {
			list = append(list, Given{name, k.Topic, k.ID, end})
		}
		g.mu.Unlock()
	}
	return list
}

// Recall takes over the result of Given from before a restart.
func (s *Service) Recall(list []Given) {
	s.refresh()
	for _, given := range list {
		if g, k := s.groups.Get(given.Group), (queueKey{given.Topic, given.QueueID}); g != nil {
			g.mu.Lock()
			g.given[k] = max(g.given[k], given.End)
			g.mu.Unlock()
		}
	}
}

func (g *group) setOverdue(on bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.overdue = on
}

// cutFinished calls cut for each queue in which the members of a closed lane may still hold messages.
func (s *Service) cutFinished(ctx context.Context, g *group, now int64, p *due.Plan) error {
	if !g.row.Load().holds() {
		return nil
	}
	deadline := g.graceEnds
	if !s.present(g, now) {
		deadline = min(deadline, max(g.seen.Load()+absentMs, g.returnBy))
	}
	overdue := now >= deadline
	if overdue {
		g.setOverdue(true)
	} else {
		p.WakeAt(deadline)
	}
	p.WakeAtWire(s.opts.WireClock.NowMillis() + offsetsPollMs)
	cut := func(r *row) (changed bool) {
		for i := range r.Spans {
			sp := &r.Spans[i]
			for j := range sp.Left {
				if left := &sp.Left[j]; !left.Cut && s.cut(r, sp, left, overdue) {
					changed = true
				}
			}
		}
		return changed
	}
	// Try a copy of the row first, so that reads are not barred while nothing would change.
	if !cut(g.row.Load().clone()) {
		return nil
	}
	return s.writeBarred(ctx, g, cut)
}

// holds reports whether the members of a closed span may hold messages.
func (r *row) holds() bool {
	return slices.ContainsFunc(r.Spans, func(sp span) bool {
		return slices.ContainsFunc(sp.Left, func(left leftover) bool { return !left.Cut })
	})
}

// cut ends the members' claim on [Held, Given), so that the base gets the unconsumed rest. It reports false, and changes
// nothing, while the members may still finish.
func (s *Service) cut(r *row, sp *span, left *leftover, overdue bool) bool {
	q := s.opts.Store.Queue([]byte(left.Topic), left.ID)
	if q == nil {
		left.Cut = true
		return true
	}
	// Look at the pops before and after reading the offset. A pop notes messages in flight before moving the offset, and
	// an acknowledgement moves the offset before ending an ordered block.
	before := s.unfinished(r.Group, left.queueKey)
	held := min(max(left.Held, logOffset(q, s.committed(r.Group, q))), left.Given)
	after := s.unfinished(r.Group, left.queueKey)
	if before.Popping || before.InOrder > 0 || after.InOrder > 0 || fliesIn(q, after, left) {
		return false
	}
	if !overdue && !after.Expired && s.anyOwned(r, sp, q, held, left.Given) {
		return false
	}
	left.Held, left.Cut = held, true
	for _, at := range after.Acked {
		if u, ok := q.Unit(at); ok {
			left.Acked = append(left.Acked, u.CommitLogOffset)
		}
	}
	return true
}

// fliesIn reports whether a message from before the close is in flight. Later messages belong to the next span.
func fliesIn(q *store.ConsumeQueue, u pop.Unfinished, left *leftover) bool {
	return u.InFlight > 0 && u.First < q.Search(left.Given)
}

var errFound = errors.New("found")

// anyOwned reports whether a queue has, or may have, a record of the lane in the range [from, to).
func (s *Service) anyOwned(r *row, sp *span, q *store.ConsumeQueue, from, to int64) bool {
	unread, err := s.opts.Store.Walk(q, from, to, func(v *message.View) error {
		if s.owns(r, sp, q.Topic(), v) {
			return errFound
		}
		return nil
	})
	return err != nil || unread > 0
}
