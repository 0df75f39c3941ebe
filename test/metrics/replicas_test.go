package metrics

import (
	"context"
	"maps"
	"testing"

	dto "github.com/prometheus/client_model/go"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
)

// addReplicaFamilies adds the metrics of a controller, a master and its slave.
func addReplicaFamilies(t *testing.T, families map[string]*dto.MetricFamily) {
	controller := freeport.Addr(t)
	for i, awaited := range []string{"wheelmq_replica_in_sync_brokers", "wheelmq_replica_in_sync"} {
		cfg := config.Default()
		cfg.BindAddress, cfg.StorePathRootDir = freeport.Loopback, t.TempDir()
		cfg.ListenPort, cfg.NamesrvListenPort, cfg.HTTPPort, cfg.GRPCPort = 0, 0, 0, 0
		cfg.EnableControllerMode, cfg.ControllerAddr, cfg.ControllerDLegerPeers = true, controller, "n0-"+controller
		instance, err := wheelmq.Start(t.Context(), wheelmq.Config{Config: cfg, Log: testlog.Quiet(), WithController: i == 0})
		require.NoError(t, err)
		defer instance.Close(context.Background())
		await.Until(t, awaited, func() bool {
			got := parse(t, (&server{metrics: instance.HTTPAddr()}).scrape(t))
			maps.Copy(families, got)
			return got[awaited] != nil
		})
	}
}
