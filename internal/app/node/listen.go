package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/server"
)

// sharesRequests reports whether name server and broker answer on each other's ports.
func (n *node) sharesRequests() bool {
	return n.cfg.SharePorts && !n.cfg.WithoutBroker && !n.cfg.WithoutNameServer
}

// brokerPort returns the options of a port that serves the broker's requests.
func (n *node) brokerPort(broker server.Options, name string, loops int) server.Options {
	opts := broker
	opts.Name, opts.NumEventLoop = name, loops
	if n.sharesRequests() {
		opts.Router = broker.Router.Join(n.namesrvRouter)
		opts.OnClose = func(c remoting.Conn) {
			broker.OnClose(c)
			n.namesrv.ConnClosed(c)
		}
	}
	return opts
}

// listenBroker opens the broker's port and, unless listenPort is 0, the VIP port two below. They stay open while a former
// master reopens its store, so that it can forward sends. A single broker needs that too, because slaves may join it later.
func (n *node) listenBroker(first *remoting.Router) error {
	n.slot.between = n.forwardingRouter(first)
	broker := server.Options{Router: n.slot.router(n.log), OnClose: n.slot.connClosed, Observer: &n.slot}
	s, err := n.listen("broker port", n.ports.broker, n.brokerPort(broker, "broker", n.cfg.EventLoops))
	if err != nil {
		return err
	}
	n.slot.port.Store(s)
	n.receiveRemoting(s)
	if err := n.labelled(n.metrics).Register(watermarks{s}); err != nil {
		return fmt.Errorf("wheelmq: register metrics: %w", err)
	}
	vip := n.ports.broker - 2
	if n.cfg.ListenPort == 0 || n.ports.broker <= 2 || (n.sharesRequests() && vip == n.ports.namesrv) {
		return nil
	}
	if _, err := n.listen("broker-vip port", vip, n.brokerPort(broker, "broker-vip", 1)); err != nil {
		n.log.WithError(err).Warn("cannot open the VIP port: old clients with vipChannelEnabled cannot send")
	}
	return nil
}

// forwardingRouter returns the router that serves between two runs. It has those routes of a broker that a slave forwards.
func (n *node) forwardingRouter(broker *remoting.Router) *remoting.Router {
	var routes []remoting.Route
	for _, route := range broker.Routes() {
		// Only the broker knows which settings are its own.
		if route.Does.Forwarded() && route.Does != remoting.ChangesShared {
			refused := *route
			refused.Handler = refuseReopening
			routes = append(routes, refused)
		}
	}
	routing := remoting.RouterOptions{Before: n.before("broker", n.access.ForwardStep()), Log: n.log}
	return remoting.NewRouter(n.slot.forwarder.Wrap(routes), routing)
}

// listenNameServer opens the name server's port. If it serves the broker too, the broker must be running.
func (n *node) listenNameServer() error {
	opts := server.Options{Name: "namesrv", NumEventLoop: 1, Router: n.namesrvRouter, OnClose: n.namesrv.ConnClosed}
	if n.sharesRequests() {
		opts.Router, opts.Observer = n.namesrvRouter.Join(n.slot.router(n.log)), &n.slot
		opts.OnClose = func(c remoting.Conn) {
			n.slot.connClosed(c)
			n.namesrv.ConnClosed(c)
		}
		if n.advertised.isSet() { // routes may lead all traffic here
			opts.NumEventLoop = n.cfg.EventLoops
		}
	}
	n.namesrv.NoteListening()
	s, err := n.listen("name server port", n.ports.namesrv, opts)
	if err == nil && n.cfg.WithoutBroker {
		n.receiveRemoting(s)
	}
	return err
}

// receiveRemoting lets s serve the remoting clients that connect to the gRPC or the HTTP port.
func (n *node) receiveRemoting(s *server.Server) {
	n.onStop("shared ports", n.transport.Remoting.Receive(s.Adopt))
}

// flushLimit returns how long the answer to a send may wait for the disk.
func (n *node) flushLimit() time.Duration {
	b := n.slot.last()
	if b == nil || !b.Config().SyncFlush() {
		return 0
	}
	return time.Duration(b.Config().SyncFlushTimeout) * time.Millisecond
}

// listen opens a remoting port, with a health check that fails while it accepts no connections.
func (n *node) listen(part string, port uint16, opts server.Options) (*server.Server, error) {
	opts.Addr = hostPort(n.cfg.BindAddress, int(port))
	opts.Acceptor = n.transport.Remoting
	opts.Log = n.log
	opts.Memory = n.budget
	opts.AnswerLimit = n.flushLimit
	opts.OnStall = n.stalls.noting(part, n.log)
	opts.StallLimit = n.cfg.stallLimit
	opts.Metrics = prometheus.WrapRegistererWith(prometheus.Labels{"port": opts.Name}, n.metrics)
	var s *server.Server
	err := listenOrClaim(int(port), func() (err error) {
		s, err = server.New(opts) // a server starts only once
		if err != nil {
			return err
		}
		return s.Start()
	})
	if err != nil {
		return nil, err
	}
	n.servers = append(n.servers, s)
	n.onClose(part, s.Close)
	n.health.RegisterServing(part, func() health.Result {
		if s.Listening() {
			return health.Result{State: health.Up}
		}
		reason := "the listener on " + s.Addr().String() + " has closed and cannot be reopened yet, see the log"
		return health.Result{State: health.Down, Restart: true, Reason: reason}
	})
	return s, nil
}

// hasClients reports whether any remoting port has a connection.
func (n *node) hasClients() bool {
	return slices.ContainsFunc(n.servers, func(s *server.Server) bool { return s.Connections() > 0 })
}
