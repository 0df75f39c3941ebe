// Package node assembles a server from its parts: name server, broker, proxy, controller and HTTP port. Package wheelmq is
// its public API and documents the exported names.
package node

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/auth/access"
	"github.com/wheelmq/wheelmq/broker/staleoffsets"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/console"
	"github.com/wheelmq/wheelmq/control"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/internal/app/httpapi"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/base/compat"
	"github.com/wheelmq/wheelmq/internal/base/kernel"
	"github.com/wheelmq/wheelmq/internal/base/memory"
	"github.com/wheelmq/wheelmq/internal/base/oserror"
	"github.com/wheelmq/wheelmq/internal/base/scrape"
	"github.com/wheelmq/wheelmq/remoting/exchangelog"
	"github.com/wheelmq/wheelmq/store/region"
	"github.com/wheelmq/wheelmq/transport"
)

// Config is wheelmq.Config, which describes the fields.
type Config struct {
	*config.Config
	WithoutBroker, WithoutNameServer bool
	WithController                   bool
	Log                              logrus.FieldLogger
	EventLoops                       int
	AdminToken                       string
	Test                             *TestConfig

	wall       func() time.Time // the wall clock, nil: the machine's
	stallLimit time.Duration    // for tests; 0: a minute
}

// Instance is a running server.
type Instance struct {
	cfg             Config
	log             logrus.FieldLogger
	differences     *difference.Set
	access          *access.Control
	transport       *transport.Policy
	budget          *memory.Budget
	console         *console.Console
	control         *control.Control
	operations      *operations.Cluster
	operationServer *operations.Server
	operationsAPI   *httpapi.API
	messagesAPI     *httpapi.Messages
	faults          *fault.Rules // faults and exchanges are nil outside tests
	exchanges       *exchangelog.Log
	ports           ports
	stalls          stalls
	closeExporter   func(context.Context) error // nil without metricsExporterType
	stopKernelLog   func()

	rewound   atomic.Pointer[staleoffsets.Table] // clients' offsets from before a reset or restore
	restarted atomic.Pointer[staleoffsets.Table] // consumer groups from before a restart or kill
	restartMu sync.Mutex                         // serializes restarts, snapshots and Close
	hadPeers  bool                               // under restartMu; it stays set, because a restarted name server lists no peers at first

	mu        sync.RWMutex // guards the fields below
	node      *node        // nil during a restart
	starting  *node        // the next node while it starts
	down      error        // why node is nil
	memory    *region.Memory
	snapshots map[string]*region.Memory
}

// Start starts an instance; when it returns, every port accepts and the broker has a route.
// The context bounds the start only.
func Start(ctx context.Context, cfg Config) (*Instance, error) {
	if cfg.Config == nil {
		cfg.Config = config.Default()
	}
	if cfg.Log == nil {
		cfg.Log = logrus.StandardLogger()
	}
	cfg.ExamineStore()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if err := compat.Check(); err != nil {
		return nil, err
	}
	differences, err := difference.NewSet(cfg.Profile)
	if err != nil {
		return nil, err
	}
	if cfg.StartedByScript { // the server stands in for RocketMQ, so its clients are meant to work there too
		differences.OnLeniency(func(d difference.Difference) {
			go cfg.Log.WithFields(logrus.Fields{"difference": d.Name, "rocketmq": d.Real}).
				Warnf("a client relies on something that RocketMQ rejects or ignores; set %s=5.5.0 to do the same here", compat.ProfileEnv)
		})
	}
	limit := memory.Choose(cfg.MemoryLimit)
	if cfg.MemoryLimit > 0 && limit.Bytes != cfg.MemoryLimit {
		cfg.Log.Warnf("memoryLimit has no effect, because the %s limit of %d MiB is lower", limit.Source, limit.Bytes>>20)
	}
	if cfg.PublishedAddress != "" && cfg.WithoutBroker {
		cfg.Log.Warn("publishedAddress has no effect without a broker; set it on the broker")
	}
	i := &Instance{cfg: cfg, log: cfg.Log, differences: differences, budget: memory.New(limit, cfg.Log)}
	if i.transport, err = transport.NewPolicy(cfg.Config, cfg.Log); err != nil {
		return nil, err
	}
	i.transport.GRPC.Memory, i.transport.HTTP.Memory = i.budget, i.budget
	for _, warning := range i.transport.Warnings {
		i.log.Warn(warning)
	}
	if i.access, err = i.newAccess(); err != nil {
		return nil, err
	}
	if cfg.Test != nil {
		i.faults = fault.New(fault.Options{Wire: clock.Real{}, Log: cfg.Log})
		i.exchanges = exchangelog.New(exchangelog.Options{WireClock: clock.Real{}})
		if cfg.Test.Memory {
			i.memory = newMemory()
		}
	}
	i.control = control.New(control.Options{Server: controlled{i}, Differences: differences, Faults: i.faults, Exchanges: i.exchanges})
	i.assembleOperations()
	i.assembleAPIs()
	i.stopKernelLog = kernel.LogTo(i.log)
	if err := i.start(ctx); err != nil {
		return nil, errors.Join(err, i.Close(context.WithoutCancel(ctx)))
	}
	i.access.LogExposure()
	i.exportMetrics()
	return i, nil
}

func (i *Instance) start(ctx context.Context) error {
	if err := i.ports.choose(&i.cfg); err != nil {
		return err
	}
	i.detach(errStarting)
	// Open a fixed HTTP port first, so that probes get an answer during a long recovery. Open a free one last, so
	// that it cannot take the port of another part.
	early := i.cfg.httpPort() != 0
	if early {
		if err := i.listen(); err != nil {
			return err
		}
	}
	if err := i.startNode(ctx); err != nil || early {
		return err
	}
	return i.listen()
}

// listen opens the HTTP port.
func (i *Instance) listen() error {
	err := i.listenAt(i.cfg.httpPort())
	// RocketMQ's users start a name server and brokers on one machine and know nothing of this port.
	alone := i.cfg.WithoutBroker || i.cfg.WithoutNameServer
	unset := i.cfg.Source("httpPort") == config.SourceDefault && i.cfg.HTTPPort == config.Default().HTTPPort
	if !alone || !unset || !oserror.Is(err, syscall.EADDRINUSE) {
		return err
	}
	if err := i.listenAt(0); err != nil {
		return err
	}
	i.log.WithField("http", i.HTTPAddr()).Warn("the default HTTP port is in use: serving on a free port; set httpPort to choose one")
	return nil
}

func (i *Instance) listenAt(port int) error {
	c := console.New(console.Options{
		Addr: hostPort(i.cfg.BindAddress, port), Health: reporter{i}, Metrics: scrape.Source(i.gather), Log: i.log,
		Acceptor: i.transport.HTTP, RequireTLS: i.transport.Remoting.Mode == transport.Enforcing,
		Handlers: i.handlers(), Filter: i.httpFilter(), Pages: i.Console(), Messages: i.messagesAPI, Memory: i.budget,
	})
	if err := listenOrClaim(port, c.Start); err != nil {
		return err
	}
	i.console = c
	return nil
}

var errStarting = errors.New("starting")

// gather returns the metrics of the running node.
func (i *Instance) gather() (scrape.Snapshot, error) {
	if n := i.current(); n != nil {
		return n.gather()
	}
	return scrape.Snapshot{}, nil
}

// NameServerAddr returns the name server's address for clients on this machine, or "" without one.
func (i *Instance) NameServerAddr() string {
	if i.cfg.WithoutNameServer {
		return ""
	}
	return localAddr(i.cfg.BindAddress, i.ports.namesrv)
}

// BrokerAddr returns the broker's address for clients on this machine, or "" without one.
func (i *Instance) BrokerAddr() string {
	if i.cfg.WithoutBroker {
		return ""
	}
	return localAddr(i.cfg.BindAddress, i.ports.broker)
}

// HTTPAddr returns the address of /health and /metrics for programs on this machine.
func (i *Instance) HTTPAddr() string {
	addr, err := netip.ParseAddrPort(i.console.Addr())
	if err != nil {
		return i.console.Addr()
	}
	return localAddr(addr.Addr().String(), addr.Port())
}

// Differences counts, by name, how often clients relied on behaviour that RocketMQ lacks.
func (i *Instance) Differences() map[string]int64 { return i.differences.Used() }

// logDifferences logs the differences that a test relied on.
func (i *Instance) logDifferences() {
	if i.cfg.Test == nil {
		return
	}
	for _, d := range i.control.Differences() {
		if d.Benign {
			continue
		}
		i.log.WithFields(logrus.Fields{"difference": d.Name, "count": d.Count, "rocketmq": d.Real, "wheelmq": d.Ours}).
			Info("clients relied on behavior that differs from RocketMQ 5.5.0")
	}
}

// Control returns the handle with which tests inspect and steer the instance.
func (i *Instance) Control() *control.Control { return i.control }

// Close stops the instance. Acknowledged messages are on disk when it returns.
func (i *Instance) Close(ctx context.Context) error {
	defer i.stopKernelLog()
	i.mu.RLock()
	running := i.node
	i.mu.RUnlock()
	if running != nil {
		running.linger(ctx)
	}
	var all []error
	// Close the console first: one of its requests may be waiting for restartMu.
	if i.console != nil {
		all = append(all, i.console.Close(ctx))
	}
	i.restartMu.Lock()
	defer i.restartMu.Unlock()
	if i.closeExporter != nil {
		all = append(all, i.closeExporter(ctx))
		i.closeExporter = nil
	}
	i.logDifferences()
	if n := i.detach(errors.New("closed")); n != nil {
		all = append(all, n.close(ctx))
	}
	i.dropMemory()
	all = append(all, i.closeOperations())
	if i.faults != nil {
		all = append(all, i.faults.Close())
	}
	return errors.Join(append(all, i.ports.release())...)
}
