package node

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/app/remotingport"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/server"
)

// remotingPort returns the proxy's port for remoting clients, or 0. A name server or a controller alone has none.
func (c *Config) remotingPort() int {
	if grpcPort, _ := c.grpcPort(); c.WithoutBroker && grpcPort == 0 {
		return 0
	}
	return c.RemotingListenPort
}

// scriptRemotingPort returns RocketMQ's default of remotingListenPort for a proxy that one of its scripts has started
// on a fixed gRPC port, or 0.
func (c *Config) scriptRemotingPort() int {
	const port = 8080
	grpcPort, _ := c.grpcPort()
	if !c.StartedByScript || grpcPort <= 0 || c.Source("remotingListenPort") != config.SourceDefault ||
		slices.Contains([]int{grpcPort, c.httpPort(), c.haPort(), int(c.MetricsPromExporterPort)}, port) {
		return 0
	}
	return port
}

// listenRemotingPort opens remotingListenPort, if it is set, or else tries the default of RocketMQ's scripts.
func (n *node) listenRemotingPort() error {
	number := cmp.Or(n.cfg.remotingPort(), n.cfg.scriptRemotingPort())
	if number == 0 {
		return nil
	}
	opts := remotingport.Options{
		Address:    func(conn remoting.Conn) string { return n.cfg.remotingAddress(conn, number) },
		NameServer: n.namesrvRouter, NameServers: n.cfg.NameServers,
		Cluster: n.cfg.BrokerClusterName, Check: n.access.ForwardStep(), Dialer: n.dialer(), WireClock: clock.Real{},
		Log: n.log.WithField("part", "proxy"), Memory: n.budget,
	}
	opts.Dialer.Key = nil
	if !n.cfg.WithoutBroker {
		opts.LocalBroker = n.cfg.BrokerName
		opts.NameServers = func() []string { return n.slot.config().NameServers() }
		opts.IsMaster = func() bool {
			_, slave := n.member.Master()
			return !slave
		}
	}
	port := remotingport.New(opts)
	port.Start()
	n.onStop("remoting clients of the proxy", port.Close)
	listener := server.Options{
		Name: "proxy", NumEventLoop: n.cfg.EventLoops, OnClose: port.ConnClosed,
		Router: remoting.NewRouter(port.Routes(), remoting.RouterOptions{Log: n.log, Unobserved: true}),
	}
	if !n.cfg.WithoutBroker {
		listener.Router = listener.Router.Join(n.slot.router(n.log))
		listener.Observer = &n.slot
		listener.OnClose = n.slot.connClosed
	}
	if closed := listener.OnClose; n.namesrv != nil { // the name server remembers the consumers that look up routes here
		listener.OnClose = func(c remoting.Conn) {
			closed(c)
			n.namesrv.ConnClosed(c)
		}
	}
	_, err := n.listen("remotingListenPort", uint16(number), listener)
	if err != nil && n.cfg.remotingPort() == 0 {
		n.log.WithError(err).Warn("running without the proxy's port for remoting clients; set remotingListenPort to another port, or to 0")
		return nil
	}
	return err
}

// remotingAddress returns remotingListenPort's address for a client.
func (c *Config) remotingAddress(conn remoting.Conn, port int) string {
	if c.RemotingAccessAddr == "" {
		return netip.AddrPortFrom(conn.LocalAddr().Addr().WithZone(""), uint16(port)).String()
	}
	if _, _, err := net.SplitHostPort(c.RemotingAccessAddr); err == nil {
		return c.RemotingAccessAddr
	}
	return hostPort(strings.Trim(c.RemotingAccessAddr, "[]"), port)
}
