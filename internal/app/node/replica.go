package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/wheelmq/wheelmq/broker/registration"
	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/ha"
	"github.com/wheelmq/wheelmq/store"
	"github.com/wheelmq/wheelmq/store/region"
	"github.com/wheelmq/wheelmq/transport"
)

func (c *Config) checkReplication() error {
	if c.Test != nil && c.Test.VirtualClock && (c.EnableControllerMode || c.BrokerID > 0) {
		return errors.New("config: a slave follows its master's clock and cannot have a virtual one")
	}
	if _, err := transport.ParseNetworks(c.HATrustedPeers); err != nil {
		return fmt.Errorf("config: haTrustedPeers: %w", err)
	}
	return nil
}

// ExamineStore sets the fields of the configuration that depend on the store. Start calls it, and so must a caller that wants
// the warnings first.
func (c *Config) ExamineStore() {
	if c.WithoutBroker || (c.Test != nil && c.Test.Memory) {
		return
	}
	tree := region.OS{Root: c.StorePathRootDir}
	if !c.StoreFromRocketMQ4 && store.FromRocketMQ4(tree) {
		c.StoreFromRocketMQ4 = true
	}
	if !c.InheritsAnySlave && replica.InheritsAnySlave(tree) {
		c.InheritsAnySlave = true
	}
}

// haPort returns the port for slaves, 0 for a free one, or config.NoHAPort.
func (c *Config) haPort() int {
	if c.HAListenPort != 0 || c.ListenPort == 0 {
		return c.HAListenPort
	}
	return c.ListenPort + 1
}

func (c *Config) haEndpoint() registration.HAEndpoint {
	return registration.HAEndpoint{Host: c.BrokerIP2, Port: uint16(max(c.HAListenPort, 0))}
}

// peerAddress returns the address at which other servers reach the broker.
func (n *node) peerAddress() string { return cmp.Or(n.advertised.general, n.identity().BrokerAddr) }

func (n *node) newMember() (*replica.Member, error) {
	trusted, _ := transport.ParseNetworks(n.cfg.HATrustedPeers) // see checkReplication
	acceptor := n.transport.Remoting
	return replica.New(replica.Options{
		Config: n.cfg.Config, Host: memberHost{n}, FS: n.storeFS(), Address: n.peerAddress(), HA: n.cfg.haEndpoint(),
		Guard: ha.Guard{
			TLS: acceptor.TLS, RequireTLS: acceptor.Mode == transport.Enforcing,
			Authenticate: n.access.ReplicaCheck(), Whitelisted: n.access.ReplicaWhitelist(), Trusted: trusted,
		},
		Detours: &n.detours, Unreachable: n.brokerPortIsClosed, HasBackup: n.hasBackup,
		Dialer: n.dialer(), SecretKey: n.access.Secret(), Log: n.log.WithField("part", "replica"),
		Health: n.health, Metrics: n.labelled(n.metrics), Differences: n.differences,
	})
}

// brokerPortIsClosed reports whether the broker's port has failed.
func (n *node) brokerPortIsClosed() bool {
	port := n.slot.port.Load()
	return port != nil && !port.Listening()
}

// memberHost implements replica.Host.
type memberHost struct{ *node }

func (h memberHost) Reopen() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeLimit)
	defer cancel()
	h.releaseHeld()
	// Unlike a stop, this waits for every request, because the next run opens the same store.
	if old := h.slot.swap(nil); old != nil {
		if err := old.closeParts(ctx); err != nil {
			h.log.WithError(err).Warn("the broker did not close cleanly; it will recover from its commit log")
		}
	}
	run, err := h.openRun()
	if err != nil {
		return err
	}
	h.connectProxy(run)
	if err := h.startRun(run); err != nil {
		return err
	}
	h.register(run)
	return nil
}

func (h memberHost) Register(role registration.Role) {
	h.slot.use(func(run *brokerRun) {
		if run.local != nil {
			run.local.setRole(role)
		}
		run.external.SetRole(role)
	})
}

func (h memberHost) NameServers() (external []string, builtIn map[int64]string) {
	if h.namesrv != nil {
		builtIn = h.namesrv.Group(h.cfg.BrokerName)
	}
	if b := h.slot.last(); b != nil {
		external = h.externalNameServers(b.Config())
	}
	return external, builtIn
}

func (h memberHost) ListenHA() (net.Listener, error) {
	if idle := h.idleHA.Load(); idle != nil {
		return idle.lend()
	}
	return claimTCP(net.ListenConfig{}, h.cfg.BindAddress, h.cfg.haPort())
}
