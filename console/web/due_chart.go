package web

import (
	"context"
	"errors"
	"slices"

	"github.com/wheelmq/wheelmq/console/chart"
	"github.com/wheelmq/wheelmq/control"
)

// A dueChart shows past deliveries left of now and pending messages right of it.
type dueChart struct {
	chart.Axis
	Due         *chart.Chart // nil while the broker still counts
	Past        *chart.Chart // nil if the range begins after now
	WorstMs     int64        // the greatest lateness in Past
	Approximate bool
}

// pastBars is the number of steps left of now.
const pastBars = 15

func loadDueChart(r *request, fromMs, toMs int64, topic string) (*dueChart, error) {
	t := &dueChart{Axis: chart.Cover(fromMs, toMs, r.Zone)}
	h, err := r.view.HistogramWithin(r.ctx, control.HistogramQuery{
		FromMs: t.FromMs, ToMs: t.ToMs, StepMs: t.StepMs, Topic: topic,
	}, searchTime())
	if errors.Is(err, context.DeadlineExceeded) {
		return t, nil
	}
	if err != nil {
		return nil, err
	}
	t.Axis = chart.Axis{FromMs: h.FromMs, ToMs: h.ToMs, StepMs: h.StepMs}
	t.Due, t.Approximate = chart.New(t.Axis, topicSeries(h), r.Zone), h.Approximate
	if r.NowMs < t.FromMs || r.NowMs >= t.FromMs+t.StepMs {
		return t, nil
	}
	return t, t.loadPast(r)
}

// topicSeries keeps as many topics as there are colours and sums the rest.
func topicSeries(h control.Histogram) (series []chart.Series) {
	rest := chart.Series{Counts: make([]int64, len(h.Counts))}
	for _, s := range h.Series {
		if s.Topic != "" && len(series) < chart.Colours {
			series = append(series, chart.Series{Name: s.Topic, Total: s.Total, Counts: s.Counts})
			continue
		}
		rest.Total += s.Total
		for i, n := range s.Counts {
			rest.Counts[i] += n
		}
	}
	if rest.Total > 0 {
		series = append(series, rest)
	}
	chart.Paint(series)
	return series
}

// latenessBounds separate punctual, slow and late deliveries, in ms.
var latenessBounds = []int64{25, 1000}

func (t *dueChart) loadPast(r *request) error {
	end := t.FromMs + t.StepMs
	l, err := r.view.Lateness(r.ctx, control.HistogramQuery{
		FromMs: max(1, end-pastBars*t.StepMs), ToMs: end, StepMs: t.StepMs,
	})
	if err != nil {
		return err
	}
	var series []chart.Series
	quick, slow := r.Duration(latenessBounds[0]), r.Duration(latenessBounds[1])
	for i, name := range []string{"≤ " + quick, "≤ " + slow, "> " + slow} {
		series = append(series, chart.Series{Name: name, Colour: i, Counts: make([]int64, len(l.Bars))})
	}
	for i, bar := range l.Bars {
		t.WorstMs = max(t.WorstMs, bar.MaxMs)
		for class, n := range bar.Classes {
			s := len(latenessBounds)
			if class < len(l.BoundsMs) {
				s, _ = slices.BinarySearch(latenessBounds, l.BoundsMs[class])
			}
			series[s].Counts[i] += n
			series[s].Total += n
		}
	}
	t.Past = chart.New(chart.Axis{FromMs: l.FromMs, ToMs: l.ToMs, StepMs: l.StepMs}, series, r.Zone)
	t.Past.Extend(t.Due.Top) // but a busy past must not flatten what is due
	return nil
}

// Colour returns the colour of a topic in the chart.
func (t *dueChart) Colour(topic string) int {
	if t.Due != nil {
		for _, s := range t.Due.Series {
			if s.Name == topic {
				return s.Colour
			}
		}
	}
	return chart.Colours
}

// Zoom links to the delays of a range, with the current filter.
func (r *request) Zoom(fromMs, toMs int64) string { return r.filtered("delays", fromMs, toMs) }

func (r *request) filtered(screen string, fromMs, toMs int64) string {
	return link(screen, "from", fromMs, "to", toMs,
		"topic", r.Get("topic"), "key", r.Get("key"), "property", r.Get("property"))
}
