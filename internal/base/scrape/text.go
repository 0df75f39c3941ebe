package scrape

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/common/expfmt"
)

const bufferSize = 64 << 10

var (
	typeNames   = map[Kind]string{Gauge: "gauge", Counter: "counter", SparseCounter: "counter", Histogram: "histogram"}
	helpEscaper = strings.NewReplacer(`\`, `\\`, "\n", `\n`)
	// labelEscaper returns its argument without allocating if nothing needs an escape.
	labelEscaper = strings.NewReplacer(`\`, `\\`, "\n", `\n`, `"`, `\"`)
)

// WriteText writes the metrics in Prometheus's text format.
func (s Snapshot) WriteText(to io.Writer) error {
	w := bufio.NewWriterSize(to, bufferSize)
	for _, family := range s.families {
		if _, err := expfmt.MetricFamilyToText(w, family); err != nil {
			return err
		}
	}
	for _, rows := range s.tables {
		text := newTableText(rows)
		for column := range rows.table.Columns {
			if err := text.writeFamily(w, column); err != nil {
				return err
			}
		}
	}
	return w.Flush()
}

// tableText writes the families of a table.
type tableText struct {
	shownRows
	names []string // of all labels, sorted

	labels, lines []byte // of the current row
}

func newTableText(rows shownRows) *tableText {
	names := slices.AppendSeq(slices.Clone(rows.table.Labels), maps.Keys(rows.added))
	slices.Sort(names)
	return &tableText{shownRows: rows, names: names}
}

// writeFamily writes nothing for a family without series.
func (t *tableText) writeFamily(w io.Writer, column int) error {
	c := &t.table.Columns[column]
	bounds := c.boundLabels()
	t.lines = fmt.Appendf(t.lines[:0], "# HELP %s %s\n# TYPE %[1]s %[3]s\n", c.Name, helpEscaper.Replace(c.Help), typeNames[c.Kind])
	for _, row := range t.order {
		values := t.cell(row, column)
		if !c.has(values) {
			continue
		}
		t.setLabels(t.labelsOf(row))
		if c.Kind == Histogram {
			t.addHistogram(c.Name, bounds, values)
		} else {
			t.addLine(c.Name, "", "", values[0])
		}
		if _, err := w.Write(t.lines); err != nil {
			return err
		}
		t.lines = t.lines[:0]
	}
	return nil
}

// boundLabels returns the last label of each bucket.
func (c *Column) boundLabels() (labels []string) {
	for _, bound := range c.Bounds {
		labels = append(labels, fmt.Sprintf(`,le="%s"`, appendNumber(nil, float64(bound))))
	}
	return append(labels, `,le="+Inf"`)
}

func (t *tableText) setLabels(values []string) {
	b, separator := t.labels[:0], byte('{')
	for _, name := range t.names {
		value := t.added[name]
		if i := slices.Index(t.table.Labels, name); i >= 0 {
			value = values[i]
		}
		b = append(append(b, separator), name...)
		b = append(append(b, `="`...), labelEscaper.Replace(value)...)
		b = append(b, '"')
		separator = ','
	}
	t.labels = b
}

func (t *tableText) addHistogram(name string, bounds []string, values []float64) {
	total := 0.0
	for i, bound := range bounds {
		total += values[i]
		t.addLine(name, "_bucket", bound, total)
	}
	t.addLine(name, "_sum", "", values[len(bounds)])
	t.addLine(name, "_count", "", total)
}

func (t *tableText) addLine(name, suffix, lastLabel string, value float64) {
	b := append(append(t.lines, name...), suffix...)
	b = append(append(b, t.labels...), lastLabel...)
	b = appendNumber(append(b, "} "...), value)
	t.lines = append(b, '\n')
}

// appendNumber spells a number as Prometheus's library does: the bound of a bucket is part of a series' name.
func appendNumber(b []byte, value float64) []byte {
	const firstWithExponent = 1_000_000
	if whole := int64(value); float64(whole) == value && whole >= 0 && whole < firstWithExponent {
		return strconv.AppendInt(b, whole, 10)
	}
	return strconv.AppendFloat(b, value, 'g', -1, 64)
}
