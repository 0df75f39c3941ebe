package scrape

import (
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// With returns a source that adds labels to every series that lacks them.
func (take Source) With(labels prometheus.Labels) Source {
	if len(labels) == 0 {
		return take
	}
	return func() (Snapshot, error) {
		s, err := take()
		for _, family := range s.families {
			for _, m := range family.Metric {
				m.Label = withLabels(m.Label, labels)
			}
		}
		for i, rows := range s.tables {
			added := maps.Clone(labels)
			maps.DeleteFunc(added, func(name, _ string) bool { return slices.Contains(rows.table.Labels, name) })
			maps.Copy(added, rows.added)
			s.tables[i].added = added
		}
		return s, err
	}
}

func withLabels(pairs []*dto.LabelPair, labels prometheus.Labels) []*dto.LabelPair {
	pairs = slices.Clone(pairs) // they belong to the collector
	for name, value := range labels {
		if !slices.ContainsFunc(pairs, func(p *dto.LabelPair) bool { return p.GetName() == name }) {
			pairs = append(pairs, &dto.LabelPair{Name: &name, Value: &value})
		}
	}
	slices.SortFunc(pairs, func(a, b *dto.LabelPair) int { return strings.Compare(a.GetName(), b.GetName()) })
	return pairs
}
