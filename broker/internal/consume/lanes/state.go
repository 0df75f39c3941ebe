package lanes

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

// refresh applies the rows that have become readable, and reports whether the log has ever had one. A caller that has
// seen the end of a queue therefore knows every row before that end.
func (s *Service) refresh() (used bool) {
	q := s.rows.Load()
	if q == nil {
		if !s.watching.Load() {
			return false
		}
		if q = s.queue.Units(); q == nil {
			return false
		}
		s.rows.Store(q)
	}
	if s.applied.Load() < q.Max() {
		s.catchUp(false)
	}
	return true
}

// catchUp applies the new rows. With again it begins at the missed row.
func (s *Service) catchUp(again bool) {
	s.applying.Lock()
	defer s.applying.Unlock()
	from, missed := s.applied.Load(), s.missed.Load()
	if again {
		from, missed = missed.At, nil
	}
	rows := make(map[string]*row)
	end, later := s.queue.Follow(from, func(v *message.View) error {
		r := &row{queueOffset: v.QueueOffset}
		if err := json.Unmarshal(v.Body, r); err != nil {
			return err
		}
		r.place(v.CommitLogOffset)
		rows[r.Group] = r
		return nil
	})
	missed = cmp.Or(missed, later)
	s.apply(rows)
	if s.missed.Swap(missed) == nil && missed != nil {
		s.loop.Wake()
	}
	s.applied.Store(end)
}

// readMissed tries a missed row again, on a slave too. Only the loop calls it.
func (s *Service) readMissed(p *due.Plan) {
	if s.missed.Load() == nil {
		return
	}
	p.WakeAtWire(s.opts.WireClock.NowMillis() + retryMs)
	s.catchUp(true)
	for _, g := range s.groups.All() {
		s.wake(g)
	}
}

func (s *Service) noteDamage(at int64, err error) {
	s.damaged.Store(true)
	s.opts.Log.WithError(err).WithField("queueOffset", at).Error("cannot read the state of a lane; using its previous state")
}

// apply puts rows in force, for the lanes and for their bases. The caller holds applying.
func (s *Service) apply(rows map[string]*row) {
	touched := make(map[string]bool)
	for name, r := range rows {
		g := s.groups.Get(name)
		if g == nil {
			g = s.newGroup(r)
		}
		for _, sp := range slices.Concat(g.row.Load().Spans, r.Spans) {
			touched[sp.Base] = true
		}
		g.row.Store(r)
		if r.Base == "" {
			g = nil
		}
		s.groups.Set(name, g)
	}
	bases := make(map[string]*base, len(touched))
	for name := range touched {
		bases[name] = nil
	}
	for _, g := range s.groups.All() {
		r := g.row.Load()
		for i := range r.Spans {
			sp := &r.Spans[i]
			if !touched[sp.Base] {
				continue
			}
			if bases[sp.Base] == nil {
				bases[sp.Base] = &base{s: s, claims: make(map[string][]claim)}
			}
			claims := bases[sp.Base].claims
			claims[sp.Name] = append(claims[sp.Name], claim{g, r, sp})
		}
	}
	s.bases.SetAll(bases)
}

// write stores a row, and returns when the row is in force and durable. The caller holds working, and must not reuse r.
func (s *Service) write(ctx context.Context, r *row) error {
	body, err := json.Marshal(r)
	if err != nil {
		return err
	}
	s.watching.Store(true)
	res, err := s.queue.Put(body)
	s.appended(res)
	if err != nil {
		return fmt.Errorf("store the state of the lane %s: %w", r.Group, err)
	}
	return s.confirm(ctx)
}

// appended notes a record for confirm. The caller holds working.
func (s *Service) appended(res store.PutResult) {
	s.written = max(s.written, res.CommitLogOffset+int64(res.Size))
}

// confirm waits until the appended records are readable and durable, and applies the new rows. The caller holds working.
func (s *Service) confirm(ctx context.Context) error {
	// Consumer offsets move past the messages that a row gives away, so the row must reach the disk first. Consumers wait for the
	// row, so it does not wait for a slave that the store has gone on without.
	if s.flushed < s.written {
		err := s.opts.Store.AwaitPublished(ctx, s.written)
		if err == nil {
			err = s.opts.Store.Flush()
		}
		if err != nil {
			return err
		}
	}
	s.refresh()
	if missed := s.missed.Load(); missed != nil {
		return fmt.Errorf("read the state of a lane: %w", missed.Err)
	}
	s.flushed = s.written
	return nil
}

// Pinned returns the log offset of the oldest row that is in force.
func (s *Service) Pinned() (logOffset int64, ok bool) {
	if !s.refresh() || s.groups.Len() == 0 {
		return 0, false
	}
	oldest := s.applied.Load()
	for _, g := range s.groups.All() {
		oldest = min(oldest, g.row.Load().queueOffset)
	}
	return s.queue.Pin(oldest)
}

const (
	archiveSpans = 4
	archiveMark  = "@" // no group has this character in its name
)

// archive moves finished spans to a row of their own, so that a lane's row does not grow with its openings. The new row
// is that of a former lane: the base heeds the spans until renew drops them.
func (s *Service) archive(ctx context.Context, g *group) error {
	r := g.row.Load()
	// The last span stays, as in renew.
	finished := func(sp span) bool { return sp.Done && sp.From != r.last().From }
	spans := slices.DeleteFunc(slices.Clone(r.Spans), func(sp span) bool { return !finished(sp) })
	if len(spans) < archiveSpans || g.ordinary() {
		return nil
	}
	name := fmt.Sprint(r.Group, archiveMark, spans[0].From)
	if err := s.write(ctx, &row{Group: name, Base: r.Base, Name: r.Name, Released: here, Spans: spans, Topics: r.Topics}); err != nil {
		return err
	}
	rest := r.clone()
	rest.Spans = slices.DeleteFunc(rest.Spans, finished)
	return s.write(ctx, rest)
}

// renew rewrites a row that pins an old log file, and drops the finished spans whose messages are no longer stored.
func (s *Service) renew(ctx context.Context, g *group) error {
	old := g.row.Load()
	r := old.clone()
	// Keep the last span, which says where the retries of the next span begin. A former lane may open again, and would
	// otherwise get the stored retries that its base has got.
	for len(r.Spans) > 0 && r.Spans[0].Done && !s.stored(r, &r.Spans[0]) {
		if len(r.Spans) == 1 && (r.Released == 0 || s.hasRetriesBelow(r, r.last().RetriesTo)) {
			break
		}
		r.Spans = r.Spans[1:]
	}
	switch {
	case len(r.Spans) == 0 && r.Released != 0:
		return s.write(ctx, &row{Group: r.Group})
	case len(r.Spans) < len(old.Spans), s.queue.NeedsRenewal(old.queueOffset, 0):
		return s.write(ctx, r)
	}
	return nil
}

// stored reports whether a topic of a span still has a message from before the end of the span or of its copies.
func (s *Service) stored(r *row, sp *span) bool {
	for name := range r.Topics {
		for _, q := range s.opts.Store.Queues(name) {
			if r.covers(sp, name) && beginsBelow(q, max(sp.To, sp.CopiesTo)) {
				return true
			}
		}
	}
	return false
}

// hasRetriesBelow reports whether a retry topic of a row's group still has a record from before a log offset.
func (s *Service) hasRetriesBelow(r *row, end int64) bool {
	for _, name := range s.retryTopics(r) {
		if slices.ContainsFunc(s.opts.Store.Queues(name), func(q *store.ConsumeQueue) bool { return beginsBelow(q, end) }) {
			return true
		}
	}
	return false
}

func beginsBelow(q *store.ConsumeQueue, end int64) bool {
	u, ok := q.Unit(q.Min())
	return ok && u.CommitLogOffset < end
}
