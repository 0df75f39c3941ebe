package node

import (
	"net"
	"net/netip"
	"strings"

	"github.com/wheelmq/wheelmq/clock"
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

// listenRemotingPort opens remotingListenPort, if it is set.
func (n *node) listenRemotingPort() error {
	if n.cfg.remotingPort() == 0 {
		return nil
	}
	opts := remotingport.Options{
		Address: n.cfg.remotingAddress, NameServer: n.namesrvRouter, NameServers: n.cfg.NameServers,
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
	_, err := n.listen("remotingListenPort", uint16(n.cfg.RemotingListenPort), listener)
	return err
}

// remotingAddress returns remotingListenPort's address for a client.
func (c *Config) remotingAddress(conn remoting.Conn) string {
	if c.RemotingAccessAddr == "" {
		return netip.AddrPortFrom(conn.LocalAddr().Addr().WithZone(""), uint16(c.RemotingListenPort)).String()
	}
	if _, _, err := net.SplitHostPort(c.RemotingAccessAddr); err == nil {
		return c.RemotingAccessAddr
	}
	return hostPort(strings.Trim(c.RemotingAccessAddr, "[]"), c.RemotingListenPort)
}
