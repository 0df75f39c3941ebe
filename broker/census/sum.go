package census

import "slices"

// Add adds another broker's histogram, and reports whether it has the same bars. A topic that has no series on one
// broker stays in the sum of the rest for that broker.
func (h *Histogram) Add(other Histogram) bool {
	all := slices.Concat(h.Series, other.Series)
	misfit := slices.ContainsFunc(all, func(s Series) bool { return len(s.Counts) != len(h.Counts) })
	if misfit || other.FromMs != h.FromMs || other.ToMs != h.ToMs || other.StepMs != h.StepMs {
		return false
	}
	sum := chart{
		Query:  Query{FromMs: h.FromMs, ToMs: h.ToMs, StepMs: h.StepMs},
		series: make(map[string]*Series), approximate: h.Approximate || other.Approximate,
	}
	for _, s := range all {
		if sum.series[s.Topic] == nil {
			sum.series[s.Topic] = &Series{Topic: s.Topic, Counts: make([]int64, len(h.Counts))}
		}
		sum.series[s.Topic].merge(&s)
	}
	*h = sum.histogram(h.NowMs)
	return true
}

// Add adds another broker's deliveries, and reports whether it has the same bars and classes.
func (l *Lateness) Add(other Lateness) bool {
	alike := func(a, b LatenessBar) bool { return len(a.Classes) == len(b.Classes) }
	if other.FromMs != l.FromMs || other.StepMs != l.StepMs || !slices.Equal(other.BoundsMs, l.BoundsMs) ||
		!slices.EqualFunc(other.Bars, l.Bars, alike) {
		return false
	}
	for i, bar := range other.Bars {
		sum := &l.Bars[i]
		sum.Delivered += bar.Delivered
		sum.MaxMs = max(sum.MaxMs, bar.MaxMs)
		for class, n := range bar.Classes {
			sum.Classes[class] += n
		}
	}
	return true
}
