package otlp

import (
	"maps"
	"math"
	"slices"
	"strings"

	dto "github.com/prometheus/client_model/go"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	resource "go.opentelemetry.io/proto/otlp/resource/v1"

	"github.com/wheelmq/wheelmq/internal/base/collect"
)

const (
	// scopeLabel is how Prometheus shows the scope of an OpenTelemetry metric.
	scopeLabel = "otel_scope_name"
	// ownScope is that of the metrics without that label.
	ownScope   = "wheelmq"
	cumulative = metrics.AggregationTemporality_AGGREGATION_TEMPORALITY_CUMULATIVE
)

// nameAndUnit returns a metric's name as RocketMQ pushes it. A collector appends the unit again for Prometheus.
func nameAndUnit(scraped string) (name, unit string) {
	switch scraped {
	case "rocketmq_storage_size_bytes":
		return "rocketmq_storage_size", "bytes"
	case "rocketmq_delay_message_latency_seconds":
		return "rocketmq_delay_message_latency", "seconds"
	}
	if name, timed := strings.CutSuffix(scraped, "_milliseconds"); timed && strings.HasPrefix(name, "rocketmq_") {
		return name, "milliseconds"
	}
	return scraped, ""
}

// period is the time that cumulative values cover, in ns since the epoch.
type period struct{ start, now uint64 }

// convert returns some series of a family in their scope.
func (p period) convert(family *dto.MetricFamily, series []*dto.Metric) *metrics.ScopeMetrics {
	m := &metrics.Metric{Description: family.GetHelp()}
	m.Name, m.Unit = nameAndUnit(family.GetName())
	switch family.GetType() {
	case dto.MetricType_COUNTER:
		m.Data = &metrics.Metric_Sum{Sum: &metrics.Sum{AggregationTemporality: cumulative, IsMonotonic: true, DataPoints: collect.Map(series, p.number)}}
	case dto.MetricType_HISTOGRAM:
		m.Data = &metrics.Metric_Histogram{Histogram: &metrics.Histogram{AggregationTemporality: cumulative, DataPoints: collect.Map(series, p.histogram)}}
	case dto.MetricType_SUMMARY:
		m.Data = &metrics.Metric_Summary{Summary: &metrics.Summary{DataPoints: collect.Map(series, p.summary)}}
	default:
		m.Data = &metrics.Metric_Gauge{Gauge: &metrics.Gauge{DataPoints: collect.Map(series, p.number)}}
	}
	scope := &common.InstrumentationScope{Name: ownScope}
	for _, label := range series[0].Label {
		if label.GetName() == scopeLabel {
			scope.Name = label.GetValue()
		}
	}
	return &metrics.ScopeMetrics{Scope: scope, Metrics: []*metrics.Metric{m}}
}

func stringValue(text string) *common.AnyValue {
	return &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: text}}
}

func resourceOf(values map[string]string) *resource.Resource {
	r := new(resource.Resource)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		r.Attributes = append(r.Attributes, &common.KeyValue{Key: key, Value: stringValue(values[key])})
	}
	return r
}

func attributes(m *dto.Metric) (list []*common.KeyValue) {
	for _, label := range m.Label {
		value := stringValue(label.GetValue())
		if strings.HasPrefix(label.GetName(), "is_") && (label.GetValue() == "true" || label.GetValue() == "false") {
			value.Value = &common.AnyValue_BoolValue{BoolValue: label.GetValue() == "true"} // as in RocketMQ
		}
		if label.GetName() != scopeLabel {
			list = append(list, &common.KeyValue{Key: label.GetName(), Value: value})
		}
	}
	return list
}

func (p period) number(m *dto.Metric) *metrics.NumberDataPoint {
	value := m.GetCounter().GetValue() + m.GetGauge().GetValue() + m.GetUntyped().GetValue() // it has one of them
	return &metrics.NumberDataPoint{
		Attributes: attributes(m), StartTimeUnixNano: p.start, TimeUnixNano: p.now, Value: &metrics.NumberDataPoint_AsDouble{AsDouble: value},
	}
}

// histogram turns Prometheus's cumulative buckets into separate ones.
func (p period) histogram(m *dto.Metric) *metrics.HistogramDataPoint {
	h := m.GetHistogram()
	point := &metrics.HistogramDataPoint{
		Attributes: attributes(m), StartTimeUnixNano: p.start, TimeUnixNano: p.now, Count: h.GetSampleCount(), Sum: h.SampleSum,
	}
	var below uint64
	for _, b := range h.GetBucket() {
		if !math.IsInf(b.GetUpperBound(), 1) {
			point.ExplicitBounds = append(point.ExplicitBounds, b.GetUpperBound())
			point.BucketCounts = append(point.BucketCounts, b.GetCumulativeCount()-below)
			below = b.GetCumulativeCount()
		}
	}
	point.BucketCounts = append(point.BucketCounts, point.Count-min(below, point.Count))
	return point
}

func (p period) summary(m *dto.Metric) *metrics.SummaryDataPoint {
	s := m.GetSummary()
	point := &metrics.SummaryDataPoint{
		Attributes: attributes(m), StartTimeUnixNano: p.start, TimeUnixNano: p.now, Count: s.GetSampleCount(), Sum: s.GetSampleSum(),
	}
	for _, q := range s.GetQuantile() {
		point.QuantileValues = append(point.QuantileValues, &metrics.SummaryDataPoint_ValueAtQuantile{Quantile: q.GetQuantile(), Value: q.GetValue()})
	}
	return point
}
