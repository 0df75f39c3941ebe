package node

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/scrape"
	"github.com/wheelmq/wheelmq/internal/buildinfo"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/server"
)

// gather returns the metrics of the node and of its broker.
func (n *node) gather() (snapshot scrape.Snapshot, err error) {
	idle := scrape.Idle{NowMs: clock.Real{}.NowMillis(), AfterMs: n.cfg.MetricsIdleSeconds * 1000}
	if n.slot.use(func(run *brokerRun) { snapshot, err = scrape.Take(idle, n.metrics, run.metrics) }) {
		return snapshot, err
	}
	return scrape.Take(idle, n.metrics)
}

// processCollectors describe the Go runtime, the process and the build.
func processCollectors() []prometheus.Collector {
	info := buildinfo.Read()
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "wheelmq_build_info", Help: "Always 1; the labels describe the binary.",
		ConstLabels: prometheus.Labels{
			"version": info.Version, "revision": info.Commit, "goversion": info.Go,
			"store_format": strconv.Itoa(info.StoreFormat),
		},
	})
	build.Set(1)
	process := collectors.NewProcessCollector(collectors.ProcessCollectorOpts{})
	return []prometheus.Collector{collectors.NewGoCollector(), process, build}
}

var watermarkDesc = prometheus.NewDesc("rocketmq_processor_watermark",
	"Requests that wait for a worker. Most kinds of request run on the event loop and report 0.", []string{"processor"}, nil)

// processors maps RocketMQ's thread pools to the request classes that do their work here.
var processors = map[string]remoting.Class{
	"send": remoting.Inline, "async_put": remoting.Inline, "pull": remoting.Inline, "lite_pull": remoting.Inline, "ack": remoting.Inline,
	"query_message": remoting.Query, "client_manager": remoting.Inline, "heartbeat": remoting.Inline, "transaction": remoting.Inline,
	"consumer_manager": remoting.Inline, "admin": remoting.Admin, "reply": remoting.Inline,
}

// watermarks exports the worker queue lengths under RocketMQ's pool names.
type watermarks struct{ s *server.Server }

// Describe implements prometheus.Collector.
func (w watermarks) Describe(ch chan<- *prometheus.Desc) { ch <- watermarkDesc }

// Collect implements prometheus.Collector.
func (w watermarks) Collect(ch chan<- prometheus.Metric) {
	for name, class := range processors {
		ch <- prometheus.MustNewConstMetric(watermarkDesc, prometheus.GaugeValue, float64(w.s.Queue(class).Size), name)
	}
}
