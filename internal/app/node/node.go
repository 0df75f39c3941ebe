package node

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/auth/access"
	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/broker/staleoffsets"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/fault"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/conns"
	"github.com/wheelmq/wheelmq/internal/base/memory"
	"github.com/wheelmq/wheelmq/internal/base/notice"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/namesrv"
	"github.com/wheelmq/wheelmq/proxy"
	"github.com/wheelmq/wheelmq/proxy/backend"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/exchangelog"
	"github.com/wheelmq/wheelmq/server"
	"github.com/wheelmq/wheelmq/store/region"
	"github.com/wheelmq/wheelmq/transport"
)

// closeLimit bounds how long workers and clients can delay a stop.
const closeLimit = 30 * time.Second

// A node is one run of the server, from start to stop. A restart gives the Instance a new node on the same ports.
type node struct {
	scope
	cfg         *Config
	ports       *ports
	log         logrus.FieldLogger
	memory      *region.Memory // nil for a store on disk
	budget      *memory.Budget
	stalls      *stalls
	differences *difference.Set
	notices     notice.Board
	access      *access.Control
	transport   *transport.Policy
	diagnose    func() health.Report
	operate     remoting.Handler
	faults      *fault.Rules // faults and exchanges are nil outside tests
	exchanges   *exchangelog.Log
	rewound     *staleoffsets.Table // nil unless a test reset or restored the store
	restarted   *staleoffsets.Table // nil unless a test restarted or killed the previous node

	hasBackup func(context.Context) (bool, error) // nil without backupTo

	servers       []*server.Server // the remoting ports
	namesrv       *namesrv.Server
	namesrvRouter *remoting.Router
	proxy         *proxy.Server    // nil without a gRPC port
	direct        *proxy.Direct    // for messages over HTTP
	cluster       *backend.Cluster // of both
	member        *replica.Member  // nil without a broker
	slot          brokerSlot
	finder        finder
	ignored       ignoredSettings
	cutOff        cutOff
	detours       conns.Detours
	clock         clock.Clock    // the message clock
	storeHost     netip.AddrPort // the broker's address in message ids
	advertised    advertised
	tracks        messageTracks
	idleHA        atomic.Pointer[idlePort] // see holdHAPort

	// step describes the current step of the start.
	step    atomic.Pointer[string]
	started atomic.Bool
}

// start starts the configured parts. When it returns, every port accepts and the broker has a route.
func (n *node) start(ctx context.Context) error {
	n.scope = newScope()
	if err := n.attachLog(); err != nil {
		return err
	}
	if err := n.prepareStore(ctx); err != nil {
		return err
	}
	n.notices.Log = n.log
	n.metrics.MustRegister(processCollectors()...)
	n.metrics.MustRegister(n.budget.Collectors()...)
	n.registerFindings()
	n.registerCertificates()
	n.transport.RegisterHealth(n.health)
	if err := n.startController(); err != nil {
		return err
	}
	if !n.cfg.WithoutNameServer {
		if err := n.startNameServer(); err != nil {
			return err
		}
	}
	var err error
	if !n.cfg.WithoutBroker {
		err = n.startBroker()
	} else if n.ports.grpc == 0 {
		err = n.loadUsers(access.Host{})
	}
	if err == nil {
		err = n.startProxy()
	}
	if err == nil {
		err = n.listenRemotingPort()
	}
	if err == nil && n.member != nil {
		n.holdHAPort() // last, so that it never takes a configured port
		n.member.Start()
		n.watchCutOff()
	}
	n.started.Store(err == nil)
	return err
}

// startStep describes the current step of the start.
func (n *node) startStep() string {
	if step := n.step.Load(); step != nil {
		return *step
	}
	return "opening the store"
}

// close stops the parts in reverse order. Acknowledged messages are on disk when it returns.
func (n *node) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, closeLimit)
	defer cancel()
	if n.direct != nil {
		n.direct.Close()
	}
	if n.proxy != nil {
		n.proxy.Close(ctx)
	}
	if n.cluster != nil {
		n.cluster.Close()
	}
	if n.member != nil {
		n.member.Close(ctx)
	}
	n.releaseHeld()
	return n.closeParts(ctx)
}

// before returns the steps that run before each request handler.
func (n *node) before(server string, check remoting.Step) []remoting.Step {
	var steps []remoting.Step
	if check != nil {
		steps = append(steps, check)
	}
	if n.faults == nil {
		return steps
	}
	return slices.Concat([]remoting.Step{n.exchanges.Before(server)}, steps, []remoting.Step{n.faults.Before})
}

// heartbeatSteps tell the built-in name server which clients reach the broker. They come before access control, because a
// rejected client has reached it too.
func (n *node) heartbeatSteps() []remoting.Step {
	if n.namesrv == nil {
		return nil
	}
	return []remoting.Step{func(ex *remoting.Exchange, route *remoting.Route) error {
		if route.Code == remoting.HeartBeat && ex.Conn != nil {
			n.namesrv.NoteHeartbeat(ex.Conn)
		}
		return nil
	}}
}

// lastAnswersMs is how long a stopping broker still answers pulls: a client that has just received messages pulls
// again at once.
const lastAnswersMs = 20

// releaseHeld answers the held pulls and sends, so that clients retry soon instead of running into their timeouts.
func (n *node) releaseHeld() {
	held := false
	n.slot.use(func(run *brokerRun) {
		if held = n.hasClients(); held {
			run.broker.StopHolding()
		}
	})
	if held {
		tasks.Pause(context.Background(), lastAnswersMs*time.Millisecond)
	}
}

// abortConnections closes all connections without answering.
func (n *node) abortConnections() {
	if n.member != nil {
		n.member.Abort()
	}
	for _, s := range n.servers {
		s.Abort()
	}
	if n.proxy != nil {
		n.proxy.Abort()
	}
}

// storeFS returns the file system at the store's root.
func (n *node) storeFS() region.FS {
	if n.memory != nil {
		return n.memory
	}
	return region.OS{Root: n.cfg.StorePathRootDir}
}

// createDeadLetters does nothing while the process has no broker.
func (n *node) createDeadLetters(topic string) (err error) {
	n.slot.use(func(run *brokerRun) { err = run.broker.CreateDeadLetters(topic) })
	return err
}

func (n *node) startNameServer() error {
	opts := namesrv.Options{
		MayConsume: n.access.MayConsume, TracksMessage: n.tracks.compares,
		Restricted: func(ex *remoting.Exchange) bool { return n.access.Restricted(ex) != nil },
		WireClock:  clock.Real{}, Log: n.log.WithField("part", "namesrv"), Differences: n.differences, Health: n.health, Metrics: n.metrics,
	}
	opts.Settings = n.cfg.NameServerSettings()
	opts.Settings["listenPort"] = fmt.Sprint(n.ports.namesrv)
	n.cfg.reportPorts(opts.Settings)
	if n.faults != nil {
		opts.Missing = n.faults.BrokerMissing
	}
	opts.Memory, opts.CreateDeadLetters = n.budget, n.createDeadLetters
	opts.ProcessFindings = n.unregisteredFindings
	if n.cfg.WithoutBroker {
		opts.ProcessFindings = n.settingFindings
	}
	if n.cfg.AutoCreateTopicOnLookup {
		opts.CreateTopic = func(topic string) (err error) {
			n.slot.use(func(run *brokerRun) { err = run.broker.CreateOnLookup(topic) })
			return err
		}
	}
	if n.sharesRequests() {
		opts.SharedBroker = n.advertised.to // startBroker fills it before the port opens
	}
	ns := namesrv.New(opts)
	if err := ns.OpenKVConfig(n.kvConfigFile()); err != nil {
		return err
	}
	if ns.KVConfigLost() {
		n.health.Register("kvConfig", lostKVConfig)
	}
	ns.SetRetryShare(func(topic string) (queues remoting.QueueData, ok bool) {
		n.slot.use(func(run *brokerRun) { queues, ok = run.broker.RetryShare(topic) })
		return queues, ok
	})
	n.namesrv = ns
	n.namesrvRouter = remoting.NewRouter(ns.Routes(), remoting.RouterOptions{
		Before: n.before("namesrv", n.access.NameServerStep()), Log: n.log, Unobserved: true,
	})
	ns.Start()
	n.onClose("name server", func(context.Context) error { return ns.Close() })
	for name, addr := range n.cfg.MasterRelays() {
		if err := ns.OpenRelay(name, n.cfg.BindAddress, addr); err != nil {
			return fmt.Errorf("masterRelay of %s: %w", name, err)
		}
	}
	if n.sharesRequests() {
		return nil // startBroker opens the port
	}
	return n.listenNameServer()
}
