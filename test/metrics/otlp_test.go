package metrics

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.opentelemetry.io/collector/pdata/pmetric"
	"go.opentelemetry.io/collector/pdata/pmetric/pmetricotlp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/wire"
)

// collector is the gRPC service of OpenTelemetry's collector. It keeps a line for each data point.
type collector struct {
	pmetricotlp.UnimplementedGRPCServer
	mu    sync.Mutex
	lines map[string]bool
}

func (c *collector) Export(ctx context.Context, request pmetricotlp.ExportRequest) (pmetricotlp.ExportResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	token := metadata.ValueFromIncomingContext(ctx, "authorization")
	for _, resource := range request.Metrics().ResourceMetrics().All() {
		c.lines[fmt.Sprint(resource.Resource().Attributes().AsRaw())] = true
		for _, scope := range resource.ScopeMetrics().All() {
			for _, m := range scope.Metrics().All() {
				for _, point := range pointsOf(m) {
					c.lines[fmt.Sprintf("%s %s %s(%s) %s", token, scope.Scope().Name(), m.Name(), m.Unit(), point)] = true
				}
			}
		}
	}
	return pmetricotlp.NewExportResponse(), nil
}

func pointsOf(m pmetric.Metric) (points []string) {
	switch m.Type() {
	case pmetric.MetricTypeSum:
		for _, p := range m.Sum().DataPoints().All() {
			value := p.DoubleValue() + float64(p.IntValue())
			points = append(points, fmt.Sprint(m.Sum().AggregationTemporality(), p.Attributes().AsRaw(), " = ", value, ";"))
		}
	case pmetric.MetricTypeHistogram:
		for _, p := range m.Histogram().DataPoints().All() {
			points = append(points, fmt.Sprint(p.Attributes().AsRaw(), p.ExplicitBounds().AsRaw(), p.BucketCounts().AsRaw()))
		}
	case pmetric.MetricTypeGauge:
		for _, p := range m.Gauge().DataPoints().All() {
			points = append(points, fmt.Sprint(p.Attributes().AsRaw()))
		}
	}
	return points
}

func (c *collector) has(parts ...string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for line := range c.lines {
		if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) }) {
			return true
		}
	}
	return false
}

func TestOTLP_ACollectorGetsRocketMQsNames(t *testing.T) {
	listener := require.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
	c, service := &collector{lines: make(map[string]bool)}, grpc.NewServer()
	pmetricotlp.RegisterGRPCServer(service, c)
	go func() { _ = service.Serve(listener) }() // it ends with Stop
	defer service.Stop()
	target := peer.StartTarget(t, map[string]string{
		"metricsExporterType": "OTLP_GRPC", "metricsGrpcExporterTarget": "http://" + listener.Addr().String(),
		"metricsGrpcExporterHeader": "Authorization:Bearer 42", "metricGrpcExporterIntervalInMills": "200", "metricsLabel": "env:prod,topic:x",
	})
	conn := wire.Dial(t, target.BrokerAddr)
	conn.MustCreateTopic(t, "Orders", 1)
	for _, size := range []int{10, 20, 2000} {
		conn.MustSend(t, wire.Send{Topic: "Orders", Body: make([]byte, size)})
	}
	for _, want := range [][]string{
		{"[Bearer 42] broker-meter rocketmq_messages_in_total() Cumulative", "env:prod", "topic:Orders", "is_system:false", "= 3;"},
		{"rocketmq_message_size(", "topic:Orders", "[1024 4096 524288 1.048576e+06 2.097152e+06 4.194304e+06] [2 1 0 0 0 0 0]"},
		{"rocketmq_rpc_latency(milliseconds)", "env:prod"},
		{"rocketmq_storage_size(bytes)", "node_type:broker"},
	} {
		await.Until(t, fmt.Sprint("a data point with ", want), func() bool { return c.has(want...) })
	}
	if peer.TargetKind() == peer.Ours {
		require.True(t, c.has("service.name:wheelmq", "service.instance.id:", "@"+target.BrokerAddr), "the resource names the server")
	}
}
