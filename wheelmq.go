// Package wheelmq is a RocketMQ-compatible server for embedding: name server and broker in one
// process, many instances per process. Go tests use package wheelmqtest instead.
package wheelmq

import (
	"context"
	"net/http"

	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/app/node"
)

// Instance is a running server.
type Instance struct {
	_    [0]func() // not comparable
	node *node.Instance
}

// Start starts an instance; when it returns, every port accepts and the broker has a route.
// The context bounds the start only.
func Start(ctx context.Context, cfg Config) (*Instance, error) {
	started, err := node.Start(ctx, cfg.forNode())
	if err != nil {
		return nil, err
	}
	return &Instance{node: started}, nil
}

// Close stops the instance. Acknowledged messages are on disk when it returns.
func (i *Instance) Close(ctx context.Context) error { return i.node.Close(ctx) }

// NameServerAddr returns the name server's address for clients on this machine, or "" without one.
func (i *Instance) NameServerAddr() string { return i.node.NameServerAddr() }

// BrokerAddr returns the broker's address for clients on this machine, or "" without one.
func (i *Instance) BrokerAddr() string { return i.node.BrokerAddr() }

// GRPCAddr returns the endpoint for gRPC clients on this machine, or "" if the instance serves none.
func (i *Instance) GRPCAddr() string { return i.node.GRPCAddr() }

// ControllerAddr returns the controller's address for programs on this machine, or "" without one.
func (i *Instance) ControllerAddr() string { return i.node.ControllerAddr() }

// HTTPAddr returns the address of /health and /metrics for programs on this machine.
func (i *Instance) HTTPAddr() string { return i.node.HTTPAddr() }

// Health returns the health of the instance.
func (i *Instance) Health() health.Report { return i.node.Health() }

// Live reports the parts that only a restart brings back, as /live does. It costs less than Health.
func (i *Instance) Live() health.Report { return i.node.Live() }

// Console returns the web console, which the HTTP port serves under /console/. Mount it under any prefix:
//
//	mux.Handle("/mq/", http.StripPrefix("/mq", instance.Console()))
//
// It checks requests as on the HTTP port: it wants the AdminToken or a user, and without both serves only this machine.
func (i *Instance) Console() http.Handler { return i.node.Console() }

// Differences counts, by name, how often clients relied on behaviour that RocketMQ lacks.
func (i *Instance) Differences() map[string]int64 { return i.node.Differences() }

// Control returns the handle with which tests inspect and steer the instance.
func (i *Instance) Control() *control.Control { return i.node.Control() }

// Restart stops the server as SIGTERM would and starts it again on the same ports and store.
func (i *Instance) Restart(ctx context.Context) error { return i.node.Restart(ctx) }

// Kill simulates a crash and starts the server again on the same ports. Connections close without an answer. A store
// in memory loses unsynced data, as in a power cut; one on disk keeps it, as after kill -9.
func (i *Instance) Kill(ctx context.Context) error { return i.node.Kill(ctx) }

// Reset restarts the server on the same ports with an empty store.
func (i *Instance) Reset(ctx context.Context) error { return i.node.Reset(ctx) }

// Snapshot saves messages, offsets and the virtual time under a name until the instance is closed. Clients are not
// disturbed.
func (i *Instance) Snapshot(ctx context.Context, name string) error {
	return i.node.Snapshot(ctx, name)
}

// Snapshots returns the sorted names of the snapshots.
func (i *Instance) Snapshots() []string { return i.node.Snapshots() }

// Restore restarts the server on the same ports from a snapshot, which can be restored again.
func (i *Instance) Restore(ctx context.Context, name string) error { return i.node.Restore(ctx, name) }
