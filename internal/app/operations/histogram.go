package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/broker/census"
	"github.com/wheelmq/wheelmq/control"
)

type histogramQuery struct {
	Query control.HistogramQuery
	Limit time.Duration // of the count; 0 means none
}

var (
	// countBars returns nil if the count goes on after the limit.
	countBars = Define("histogram", func(ctx context.Context, t Target, q histogramQuery) (*control.Histogram, error) {
		ctx, cancel := limited(ctx, q.Limit)
		defer cancel()
		h, err := t.Control.Histogram(ctx, q.Query)
		if q.Limit > 0 && errors.Is(err, context.DeadlineExceeded) {
			return nil, nil
		}
		return &h, err
	})
	countLateness = Define("lateness", func(_ context.Context, t Target, q control.HistogramQuery) (control.Lateness, error) {
		return t.Control.Lateness(q)
	})
)

// Histogram implements Operator.
func (v *View) Histogram(ctx context.Context, q control.HistogramQuery) (control.Histogram, error) {
	return v.HistogramWithin(ctx, q, 0)
}

// HistogramWithin is Histogram that returns context.DeadlineExceeded if a group counts for longer than limit.
func (v *View) HistogramWithin(ctx context.Context, q control.HistogramQuery, limit time.Duration) (control.Histogram, error) {
	now := v.Home().state.Clock.NowMs
	q.FromMs = cmp.Or(q.FromMs, now) // so that all groups have the same bars
	v.NameOutsiders(q.Topic)
	parts, err := countBars.All(ctx, v, histogramQuery{q, limit})
	if err != nil {
		return control.Histogram{}, err
	}
	if slices.ContainsFunc(parts, func(part Answer[*control.Histogram]) bool { return part.Output == nil }) {
		return control.Histogram{}, context.DeadlineExceeded
	}
	sum := *parts[0].Output
	for _, part := range parts[1:] {
		if !sum.Add(*part.Output) {
			v.leaveOut(part.Name, errOtherBars)
		}
	}
	return sum, nil
}

var errOtherBars = fmt.Errorf("%w: it counts in other bars", census.ErrQuery)

// Lateness implements Operator.
func (v *View) Lateness(q control.HistogramQuery) (control.Lateness, error) {
	q.ToMs = cmp.Or(q.ToMs, v.Home().state.Clock.NowMs+1)
	v.NameOutsiders(q.Topic)
	parts, err := countLateness.All(v.ctx, v, q)
	if err != nil {
		return control.Lateness{}, err
	}
	sum := parts[0].Output
	for _, part := range parts[1:] {
		if !sum.Add(part.Output) {
			v.leaveOut(part.Name, errOtherBars)
		}
	}
	return sum, nil
}
