package node

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/controller"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/server"
)

// ControllerAddr returns the controller's address for programs on this machine, or "" without one.
func (i *Instance) ControllerAddr() string {
	if !i.cfg.runsController() {
		return ""
	}
	return localAddr(i.cfg.BindAddress, uint16(i.cfg.controllerPort()))
}

func (c *Config) runsController() bool {
	return c.WithController || (c.EnableControllerInNamesrv && !c.WithoutNameServer)
}

func (c *Config) controllerPort() int {
	group, _ := c.ControllerGroup() // checkController reports the error
	return group.Self.Port()
}

// httpPort returns the HTTP port. RocketMQ's sample files give its default to a controller, which then has priority.
func (c *Config) httpPort() int {
	if c.Source("httpPort") != config.SourceDefault || c.HTTPPort != config.Default().HTTPPort {
		return c.HTTPPort
	}
	group, _ := c.ControllerGroup()
	if c.runsController() && slices.ContainsFunc(group.Peers, func(p config.ControllerPeer) bool { return p.Port() == c.HTTPPort }) {
		return 0
	}
	// A broker may start before the controller on its host.
	for _, addr := range c.Controllers() {
		host, port, err := net.SplitHostPort(addr)
		if err == nil && c.EnableControllerMode && config.IsLoopback(host) && port == strconv.Itoa(c.HTTPPort) && c.StartedByScript {
			return 0
		}
	}
	return c.HTTPPort
}

// reportPorts adds the process's other ports to a name server's settings. The command line finds them there even while no
// broker is registered.
func (c *Config) reportPorts(settings map[string]string) {
	if port := c.httpPort(); port > 0 && !c.WithoutBroker {
		settings["httpPort"] = strconv.Itoa(port)
	}
	addrs := c.Controllers()
	if group, err := c.ControllerGroup(); err == nil && c.runsController() {
		for _, p := range group.Peers {
			if !slices.Contains(addrs, p.Addr) {
				addrs = append(addrs, p.Addr)
			}
		}
	}
	if len(addrs) > 0 {
		settings["controllerAddr"] = strings.Join(addrs, ";")
	}
}

func (c *Config) checkController() error {
	if !c.runsController() {
		return nil
	}
	group, err := c.ControllerGroup()
	unlisted := len(group.Peers) == 1 && c.ControllerDLegerPeers == "" && c.ControllerType != "jRaft"
	switch {
	case err != nil:
		return err
	case unlisted && c.Source("controllerDLedgerPeers") != config.SourceDefault:
		return errors.New("config: this controller would elect masters alone: " +
			"RocketMQ spells the key controllerDLegerPeers, not controllerDLedgerPeers")
	case unlisted && len(c.Controllers()) > 1:
		return errors.New("config: this controller would elect masters alone, but controllerAddr lists several: " +
			"set controllerDLegerPeers and controllerDLegerSelfId")
	case c.Test != nil && c.Test.Memory && c.ControllerStorePath == "":
		return errors.New("config: a controller keeps its state on disk: set controllerStorePath")
	case c.Protected() && len(group.Peers) > 1 && c.InnerClientAuthenticationCredentials == "":
		return errors.New("config: under access control, controllers need the same innerClientAuthenticationCredentials")
	}
	return nil
}

// startController runs before the broker starts, so that a stopping master still finds its controller.
func (n *node) startController() error {
	if !n.cfg.runsController() {
		if n.cfg.ControllerDLegerPeers != "" && !n.cfg.WithoutNameServer {
			n.log.Warn("controllerDLegerPeers has no effect without enableControllerInNamesrv")
		}
		return nil
	}
	log := n.log.WithField("part", "controller")
	if n.cfg.httpPort() != n.cfg.HTTPPort {
		log.Warn("a controller has the default HTTP port: serving HTTP on a free port; set httpPort to choose one")
	}
	c := controller.New(controller.Options{
		Config: n.cfg.Config, Dialer: n.dialer(), Log: log, Health: n.health, Metrics: n.metrics,
	})
	if err := c.Start(); err != nil {
		return err
	}
	// Registered after the port, the controller is closed before it.
	defer n.onClose("controller", func(context.Context) error { return c.Close() })
	routing := remoting.RouterOptions{Log: log}
	if check := n.access.NameServerStep(); check != nil {
		routing.Before = []remoting.Step{check}
	}
	_, err := n.listen("controller port", uint16(n.cfg.controllerPort()), server.Options{
		Name: "controller", NumEventLoop: 1, Urgent: true, Router: remoting.NewRouter(c.Routes(), routing), OnClose: c.ConnClosed,
	})
	return err
}
