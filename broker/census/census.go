package census

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/broker/delayed"
	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/disk/pagefault"
)

const (
	maxTables = 16
	// rebuildAfter limits rebuilding to this fraction of the time.
	rebuildAfter = 100
)

// Options configure a Census.
type Options struct {
	Pending          *delayed.Set
	ByTopic          func() map[string]int64 // pending messages; the largest topics get a series
	Lateness         *due.Lateness
	Clock, WireClock clock.Clock
}

// Census answers histogram queries. It is safe for concurrent use.
type Census struct {
	opts   Options
	turn   chan struct{} // a lock on tables that a caller can stop waiting for
	tables []*table      // most recently used first
	open   context.Context
	stop   context.CancelFunc
}

// New returns a Census that has counted nothing yet.
func New(opts Options) *Census {
	c := &Census{opts: opts, turn: make(chan struct{}, 1)}
	c.open, c.stop = context.WithCancel(context.Background())
	return c
}

// Start does nothing: counting begins with the first query.
func (*Census) Start() {}

// Close ends a running count.
func (c *Census) Close() error {
	c.stop()
	c.turn <- struct{}{} // never released
	return nil
}

// Histogram counts the pending messages. If ctx ends first, the count goes on, so that a later call is quick.
func (c *Census) Histogram(ctx context.Context, q Query) (Histogram, error) {
	q.FromMs = cmp.Or(q.FromMs, clock.WallMillis(c.opts.Clock))
	q.ToMs = cmp.Or(q.ToMs, q.FromMs+hourMs)
	if err := q.align(); err != nil {
		return Histogram{}, err
	}
	select {
	case c.turn <- struct{}{}:
	case <-c.open.Done():
		return Histogram{}, c.open.Err()
	case <-ctx.Done():
		return Histogram{}, ctx.Err()
	}
	var h Histogram
	done := make(chan error, 1)
	go func() {
		var err error
		h, err = c.histogram(c.open, q)
		done <- err
		<-c.turn
	}()
	select {
	case err := <-done:
		return h, err
	case <-ctx.Done():
		return Histogram{}, ctx.Err()
	}
}

// histogram sums three parts: what is due, the seconds up to the first whole minute, and the minutes.
func (c *Census) histogram(ctx context.Context, q Query) (_ Histogram, err error) {
	defer pagefault.Arm().Catch(&err)
	now := clock.WallMillis(c.opts.Clock)
	within := func(ms int64) int64 { return min(max(ms, q.FromMs), q.ToMs) }
	seconds, minutes := within(ceil(now+1, secondMs)), q.ToMs
	if q.unitMs() == minuteMs {
		minutes = within(ceil(now+1, minuteMs))
	}
	chart := chart{Query: q, series: make(map[string]*Series)}
	for _, part := range []scope{
		{q.Topic, q.FromMs, seconds, secondMs}, {q.Topic, seconds, minutes, secondMs}, {q.Topic, minutes, q.ToMs, minuteMs},
	} {
		if err := c.count(ctx, &chart, part, now); err != nil {
			return Histogram{}, fmt.Errorf("census: %w", err)
		}
	}
	return chart.histogram(clock.WallMillis(c.opts.Clock)), nil
}

// count adds the messages of a scope to a chart.
func (c *Census) count(ctx context.Context, chart *chart, s scope, now int64) (err error) {
	var t *table
	switch {
	case s.fromMs == s.toMs:
		return nil
	case s.fromMs <= now:
		t, err = c.sweep(ctx, s)
	default:
		t, err = c.cached(ctx, s)
	}
	if err != nil {
		return err
	}
	t.read(now, s.fromMs, s.toMs, chart.add)
	chart.approximate = chart.approximate || t.approximate
	return nil
}

// cached returns an up-to-date table that covers a scope.
func (c *Census) cached(ctx context.Context, s scope) (t *table, err error) {
	if i := slices.IndexFunc(c.tables, func(t *table) bool { return t.covers(s) }); i >= 0 {
		t = c.tables[i]
		c.tables = slices.Delete(c.tables, i, i+1)
	}
	if t == nil || !c.update(t) {
		s.fromMs, s.toMs = floor(s.fromMs, hourMs), ceil(s.toMs, hourMs)
		if s.unitMs == minuteMs {
			s.fromMs, s.toMs = 0, clock.Never
		}
		if t, err = c.sweep(ctx, s); err != nil {
			return nil, err
		}
		// The sweep may already have seen a removal that was recorded while it ran.
		c.follow(t, func(d delayed.Delta) {
			d.Estimated = d.N < 0
			t.apply(d)
		})
	}
	c.tables = slices.Insert(c.tables[:min(len(c.tables), maxTables-1)], 0, t)
	return t, nil
}

// update applies the new records to a table. It returns false if the table should be rebuilt.
func (c *Census) update(t *table) bool {
	if t.asOf < c.opts.Pending.Store.MinCommitLogOffset() || t.wallOffsetMs != clock.WallOffsetMillis(c.opts.Clock) {
		return false
	}
	c.follow(t, t.apply)
	return (!t.approximate && !t.crowded) || c.opts.WireClock.NowMillis() < t.rebuildAt
}

func (c *Census) follow(t *table, apply func(delayed.Delta)) {
	end := c.opts.Pending.Store.Published()
	unread := c.opts.Pending.Follow(t.asOf, end, apply)
	t.asOf, t.approximate = end, t.approximate || unread > 0
}

// sweep builds a table from the pending messages.
func (c *Census) sweep(ctx context.Context, s scope) (*table, error) {
	t := &table{scope: s, series: map[string]cells{"": {}}, asOf: c.opts.Pending.Store.Published()}
	t.wallOffsetMs = clock.WallOffsetMillis(c.opts.Clock)
	if s.topic == "" {
		sizes := c.opts.ByTopic()
		names := slices.SortedFunc(maps.Keys(sizes), func(a, b string) int { return cmp.Compare(sizes[b], sizes[a]) })
		for _, name := range names[:min(len(names), shownSeries)] {
			t.series[name] = cells{}
		}
	}
	began := c.opts.WireClock.NowMillis()
	r := delayed.Range{FromMs: s.fromMs, ToMs: s.toMs, Before: t.asOf}
	unread, err := c.opts.Pending.Sweep(ctx, r, func(m *delayed.Message) error {
		t.apply(delayed.Delta{Topic: delayed.Topic(m.View), DueMs: m.WallMs, N: 1})
		return nil
	})
	t.approximate, t.crowded = unread > 0, false
	t.rebuildAt = began + rebuildAfter*(c.opts.WireClock.NowMillis()-began)
	return t, err
}

// Lateness describes the deliveries of all topics since the start, by default those of the last hour.
func (c *Census) Lateness(q Query) (Lateness, error) {
	now := clock.WallMillis(c.opts.Clock)
	q.ToMs = cmp.Or(q.ToMs, now+1)
	q.FromMs = cmp.Or(q.FromMs, max(0, q.ToMs-hourMs))
	if err := q.align(); err != nil {
		return Lateness{}, err
	}
	l := Lateness{NowMs: now, FromMs: q.FromMs, ToMs: q.ToMs, StepMs: q.StepMs}
	l.BoundsMs = slices.Clone(due.LatenessBoundsMs[:])
	for _, tally := range c.opts.Lateness.Steps(q.FromMs, q.StepMs, q.bars()) {
		bar := LatenessBar{MaxMs: tally.MaxMs, Classes: tally.Classes[:]}
		for _, n := range bar.Classes {
			bar.Delivered += n
		}
		l.Bars = append(l.Bars, bar)
	}
	return l, nil
}
