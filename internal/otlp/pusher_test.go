package otlp

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	logtest "github.com/sirupsen/logrus/hooks/test"
	metrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/await"
	"github.com/wheelmq/wheelmq/internal/require"
)

func TestPusher_SplitsLargePushesAndReportsFailures(t *testing.T) {
	const series = 30_000 // 6 MB, where a server takes 4 MiB
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var points atomic.Int64
	var rejects atomic.Bool
	collector := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		var request metrics.MetricsData
		if err := stream.RecvMsg(&request); err != nil {
			return err
		}
		if rejects.Load() {
			return stream.SendMsg(wrapperspb.Bytes([]byte("\x08\x07\x12\x02no")))
		}
		for _, scope := range request.ResourceMetrics[0].ScopeMetrics {
			points.Add(int64(len(scope.Metrics[0].GetGauge().DataPoints)))
		}
		return stream.SendMsg(wrapperspb.Bytes(nil))
	}))
	go func() { _ = collector.Serve(listener) }() // it ends with Stop
	defer collector.Stop()
	registry, gauges := prometheus.NewRegistry(), prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "g"}, []string{"topic"})
	registry.MustRegister(gauges)
	for i := range series {
		gauges.WithLabelValues(fmt.Sprintf("%0170d", i))
	}
	pushUntil := func(scheme, what string, holds func(logged string) bool) {
		log, lines := logtest.NewNullLogger()
		p, err := Start(Options{
			Target: scheme + listener.Addr().String(), Interval: time.Hour, Timeout: await.Patience, Metrics: registry, WireClock: clock.Real{}, Log: log,
		})
		require.NoError(t, err)
		defer p.Close()
		await.Until(t, what, func() bool { return holds(fmt.Sprint(lines.LastEntry())) })
	}
	pushUntil("http://", "all series", func(string) bool { return points.Load() == series })
	pushUntil("", "the hint", func(logged string) bool { return strings.Contains(logged, "begins with http://") })
	rejects.Store(true)
	pushUntil("HTTP://", "the rejection", func(logged string) bool { return strings.Contains(logged, "rejected 7 data points") })
}
