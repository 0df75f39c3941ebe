package scrape

import (
	"maps"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// A Registry holds collectors, and keeps the tables among them apart. It is safe for concurrent use.
type Registry struct {
	labels prometheus.Labels // added to what is registered
	*contents
}

type contents struct {
	others *prometheus.Registry // also has the names of the tables, so that it refuses a clash

	mu     sync.Mutex // guards tables
	tables []*registered
}

type registered struct {
	*Table
	added   prometheus.Labels
	changes changes
}

// NewRegistry returns an empty registry.
func NewRegistry() *Registry {
	return &Registry{contents: &contents{others: prometheus.NewRegistry()}}
}

// With returns the same registry, which adds labels to all that is registered through it.
func (r *Registry) With(labels prometheus.Labels) *Registry {
	all := maps.Clone(labels)
	maps.Copy(all, r.labels)
	return &Registry{all, r.contents}
}

// namesOnly is a table that reserves its names and yields no series.
type namesOnly struct{ *Table }

// Collect implements prometheus.Collector.
func (namesOnly) Collect(chan<- prometheus.Metric) {}

// entry returns what stands for a collector in r.others. A wrapper builds every description anew, which slows the start.
func (r *Registry) entry(c prometheus.Collector) prometheus.Collector {
	if table, isTable := c.(*Table); isTable {
		c = namesOnly{table}
	}
	if len(r.labels) == 0 {
		return c
	}
	return prometheus.WrapCollectorWith(r.labels, c)
}

// Register implements prometheus.Registerer.
func (r *Registry) Register(c prometheus.Collector) error {
	table, isTable := c.(*Table)
	if err := r.others.Register(r.entry(c)); err != nil || !isTable {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tables = append(r.tables, &registered{Table: table, added: r.labels})
	return nil
}

// MustRegister implements prometheus.Registerer.
func (r *Registry) MustRegister(collectors ...prometheus.Collector) {
	for _, c := range collectors {
		if err := r.Register(c); err != nil {
			panic(err)
		}
	}
}

// Unregister implements prometheus.Registerer.
func (r *Registry) Unregister(c prometheus.Collector) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tables = slices.DeleteFunc(r.tables, func(t *registered) bool { return c == t.Table })
	return r.others.Unregister(r.entry(c))
}

// A Snapshot is the metrics at one scrape. It refers to no service, so a slow reader holds none up.
type Snapshot struct {
	families []*dto.MetricFamily
	tables   []shownRows
}

// shownRows is the rows of a table that a scrape shows.
type shownRows struct {
	*Rows
	order []int
	added prometheus.Labels
}

// Take reads the metrics of some registries.
func Take(idle Idle, registries ...*Registry) (Snapshot, error) {
	return TakeWithout(nil, idle, registries...)
}

// TakeWithout is Take without the named families. The name of a table's first column stands for the table, which is not read.
func TakeWithout(names []string, idle Idle, registries ...*Registry) (s Snapshot, err error) {
	var others prometheus.Gatherers
	for _, r := range registries {
		others = append(others, r.others)
		r.mu.Lock()
		tables := slices.Clone(r.tables)
		r.mu.Unlock()
		for _, t := range tables {
			if slices.Contains(names, t.Columns[0].Name) {
				continue
			}
			rows := t.read()
			s.tables = append(s.tables, shownRows{rows, t.changes.active(rows, idle), t.added})
		}
	}
	s.families, err = others.Gather()
	s.families = slices.DeleteFunc(s.families, func(f *dto.MetricFamily) bool { return slices.Contains(names, f.GetName()) })
	return s, err
}

// Gather implements prometheus.Gatherer, at the cost that the text format avoids.
func (s Snapshot) Gather() ([]*dto.MetricFamily, error) {
	tables := prometheus.NewRegistry()
	for _, rows := range s.tables {
		if err := prometheus.WrapRegistererWith(rows.added, tables).Register(rows); err != nil {
			return nil, err
		}
	}
	others := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return s.families, nil })
	return prometheus.Gatherers{others, tables}.Gather()
}

// Describe implements prometheus.Collector.
func (r shownRows) Describe(ch chan<- *prometheus.Desc) { r.table.Describe(ch) }

// Collect implements prometheus.Collector.
func (r shownRows) Collect(ch chan<- prometheus.Metric) { r.collect(ch, r.order) }
