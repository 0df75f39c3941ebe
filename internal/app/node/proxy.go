package node

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"

	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/metrics"
	"github.com/wheelmq/wheelmq/proxy"
	"github.com/wheelmq/wheelmq/proxy/backend"
	"github.com/wheelmq/wheelmq/remoting"
)

// GRPCAddr returns the endpoint for gRPC clients on this machine, or "" if the instance serves none.
func (i *Instance) GRPCAddr() string {
	if i.ports.grpc == 0 || i.ports.grpcTaken.Load() {
		return ""
	}
	return localAddr(i.cfg.BindAddress, i.ports.grpc)
}

// grpcPort returns the port to serve gRPC on, 0 or config.FreePort, and whether the start depends on it.
// Servers that share a machine have broker ports of their own, and they must not compete for 8081.
func (c *Config) grpcPort() (port int, required bool) {
	defaults := config.Default()
	switch {
	case c.WithoutBroker && (!c.WithoutNameServer || c.NamesrvAddr == ""):
		return 0, false
	case c.WithoutBroker || c.GRPCPort != defaults.GRPCPort || c.Source("grpcPort") != config.SourceDefault:
		return c.GRPCPort, true
	case c.ListenPort != defaults.ListenPort || c.GRPCPort == c.HTTPPort || c.GRPCPort == c.NamesrvListenPort:
		return config.FreePort, true
	}
	return c.GRPCPort, false
}

// startProxy opens the ways for clients that do not speak remoting: HTTP and, if it has a port, gRPC.
func (n *node) startProxy() error {
	opts := proxy.Options{
		Config: func() *config.Config { return n.cfg.Config }, Clock: clock.Real{},
		Log: n.log.WithField("part", "proxy"), Metrics: n.metrics, Differences: n.differences,
		Authorize: n.access.GRPCCheck(), Notices: &n.notices, Memory: n.budget,
	}
	cluster := backend.Options{
		NameServers: func() []string { return opts.Config().NameServers() }, Dial: n.dialForProxy, Log: opts.Log,
		NoOrderHold: !n.differences.On(difference.GRPCOrderOverOutages),
	}
	if !n.cfg.WithoutBroker {
		opts.Config = n.slot.config
		opts.Clock = n.clock
		cluster.Local = n.localBackend()
	} else if n.namesrv != nil {
		cluster.NameServers = func() []string { return []string{localAddr(n.cfg.BindAddress, n.ports.namesrv)} }
	}
	n.cluster = backend.New(cluster)
	opts.Cluster = n.cluster
	// Ordered messages also come over HTTP, at a server without a gRPC port.
	moves := metrics.Counter("wheelmq_grpc_order_moves_total", "Changes of routes that moved message groups to other queues.",
		n.cluster.OrderMoves)
	if err := metrics.Register(n.metrics, "proxy", moves); err != nil {
		return err
	}
	n.direct = proxy.NewDirect(opts)
	n.slot.use(n.watchTopics)
	return n.startGRPC(opts)
}

func (n *node) startGRPC(opts proxy.Options) (err error) {
	if n.ports.grpc == 0 {
		return nil
	}
	if opts.Advertise, err = n.cfg.grpcAdvertise(); err != nil {
		return err
	}
	listener, err := n.listenGRPC()
	if listener == nil {
		return err
	}
	if n.proxy, err = proxy.New(opts); err == nil {
		err = n.copyUsers(opts.Cluster)
	}
	if err != nil {
		return errors.Join(err, listener.Close())
	}
	n.slot.use(n.renewMessages)
	n.proxy.Start(n.transport.GRPC.Listener(listener))
	n.health.RegisterServing("grpc", n.proxy.Health)
	return nil
}

// localBackend returns the proxy's way to the current broker.
func (n *node) localBackend() *backend.Local {
	slot := &n.slot
	return &backend.Local{
		BrokerName: n.cfg.BrokerName, Router: slot.router(n.log), Observer: slot, NameServer: n.namesrvRouter,
		ConnClosed: slot.connClosed, Master: n.member.Master, DialMaster: n.toMaster(n.dialer()).Dial,
		HandingOver: n.member.HandingOver, CreateDeadLetters: n.createDeadLetters,
		Restarted: func() bool { return slot.last().Topics().Loaded() },
		FindTopic: func(name string) *remoting.TopicConfig { return slot.last().Topics().GetString(name) },
		CheckUndecided: func(halfOffset int64) {
			slot.use(func(run *brokerRun) { run.broker.CheckUndecided(halfOffset) })
		},
		FindGroup: func(name []byte) (group *remoting.SubscriptionGroupConfig) {
			slot.use(func(run *brokerRun) { group = run.broker.PreviewGroup(name) })
			return group
		},
		InFlight: func(group, topicName string, queueID int32, offset int64) (popTime int64, ok bool) {
			slot.use(func(run *brokerRun) { popTime, ok = run.broker.PopTime(group, topicName, queueID, offset) })
			return popTime, ok
		},
	}
}

// connectProxy connects a new run of the broker to the parts that outlive it.
func (n *node) connectProxy(run *brokerRun) {
	n.renewMessages(run)
	n.watchTopics(run)
}

func (n *node) renewMessages(run *brokerRun) {
	if n.proxy != nil {
		run.broker.SetRenewer(n.proxy.Leases().Extension)
	}
}

// watchTopics drops the cached routes of the topics that change.
func (n *node) watchTopics(run *brokerRun) {
	if n.cluster == nil {
		return
	}
	run.broker.Topics().OnChange(func(changed []*topic.Config, deleted []string) {
		n.cluster.Invalidate(deleted...)
		n.cluster.Invalidate(names(changed)...)
	})
}

// listenGRPC returns neither a listener nor an error if another program has the default port.
func (n *node) listenGRPC() (net.Listener, error) {
	listener, err := n.ports.listenGRPC(n.cfg.BindAddress, n.cfg.Test != nil)
	n.ports.grpcTaken.Store(err != nil)
	if err == nil {
		return listener, nil
	}
	if _, required := n.cfg.grpcPort(); required {
		return nil, fmt.Errorf("wheelmq: grpcPort: %w", err)
	}
	reason := fmt.Sprintf("gRPC clients are not served: %v; set grpcPort to another port, or to 0 for none", err)
	n.log.Warn(reason)
	n.health.Register("grpc", func() health.Result { return health.Result{State: health.Degraded, Reason: reason} })
	return nil, nil
}

// grpcAdvertise returns proxy.Options.Advertise. Beside a broker, the port in advertise is the broker's,
// so only its host applies. A loopback host, or that of a published port, is no better than the one that the client has
// just used, and it is wrong for a client in another container.
func (c *Config) grpcAdvertise() (func(local, remote netip.Addr) (string, int32), error) {
	rules, err := parseAdvertise(cmp.Or(c.GRPCAdvertise, c.Advertise))
	if err != nil && c.GRPCAdvertise != "" {
		err = fmt.Errorf("config: grpcAdvertise=%q: %w", c.GRPCAdvertise, errors.Unwrap(err))
	}
	withPort := c.GRPCAdvertise != "" || c.WithoutBroker
	return func(local, remote netip.Addr) (string, int32) {
		host, portText, _ := net.SplitHostPort(rules.to(local, remote)) // empty, or checked above
		port, _ := strconv.ParseInt(portText, 10, 32)
		switch {
		case withPort:
			return host, int32(port)
		case (config.IsLoopback(host) && !remote.Unmap().IsLoopback()) || publishes(c.Config):
			return "", 0
		}
		return host, 0
	}, err
}
