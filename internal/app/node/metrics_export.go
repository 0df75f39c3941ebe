package node

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/console"
	"github.com/wheelmq/wheelmq/internal/app/otlp"
	"github.com/wheelmq/wheelmq/internal/base/scrape"
)

// exportMetrics starts the exporter that metricsExporterType names. A server runs without it, so a failure is only logged.
func (i *Instance) exportMetrics() {
	if i.cfg.WithoutBroker && i.ports.grpc == 0 {
		return // a name server may share its file with a broker
	}
	labels, _ := i.cfg.MetricsLabels() // the configuration warns of the invalid ones
	source := scrape.Source(i.gather).With(labels)
	var err error
	switch exporter := i.cfg.Exporter(); {
	case exporter == config.ExportPrometheus:
		err = i.listenForPrometheus(source)
	case exporter == config.ExportOTLP && i.cfg.MetricsGrpcExporterTarget != "":
		err = i.pushToCollector(source)
	}
	if err != nil {
		i.log.WithError(err).Error("cannot export the metrics; /metrics on httpPort still has them")
	}
}

func (i *Instance) listenForPrometheus(source scrape.Source) error {
	c := console.New(console.Options{
		Addr: hostPort(cmp.Or(i.cfg.MetricsPromExporterHost, i.cfg.BindAddress), i.cfg.MetricsPromExporterPort), Health: reporter{i},
		Metrics: source, Log: i.log, Acceptor: i.transport.HTTP.Unshared(), Filter: i.httpFilter(), Memory: i.budget,
	})
	if err := c.Start(); err != nil {
		return fmt.Errorf("metricsPromExporterPort: %w", err)
	}
	i.log.WithField("addr", c.Addr()).Info("serving /metrics on metricsPromExporterPort")
	i.closeExporter = c.Close
	return nil
}

func (i *Instance) pushToCollector(source scrape.Source) error {
	headers, _ := i.cfg.MetricsHeaders() // the configuration warns of the invalid ones
	p, err := otlp.Start(otlp.Options{
		Target: i.cfg.MetricsGrpcExporterTarget, Headers: headers, Metrics: source, WireClock: clock.Real{}, Log: i.log.WithField("part", "otlp"),
		Interval: time.Duration(i.cfg.MetricGrpcExporterIntervalInMills) * time.Millisecond,
		Timeout:  time.Duration(i.cfg.MetricGrpcExporterTimeOutInMills) * time.Millisecond,
	})
	if err != nil {
		return fmt.Errorf("metricsGrpcExporterTarget: %w", err)
	}
	i.closeExporter = func(context.Context) error { return p.Close() }
	return nil
}
