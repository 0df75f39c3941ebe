package node

import (
	"context"
	"time"

	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/app/operations"
	"github.com/wheelmq/wheelmq/internal/base/calllimit"
	"github.com/wheelmq/wheelmq/internal/base/memory"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

// operationsTimeout is how long a server that does not answer holds up a page or a route.
const operationsTimeout = 3 * time.Second

// assembleOperations prepares the way from this server to all broker groups, and the way back. Neither does anything
// before it is used.
func (i *Instance) assembleOperations() {
	own := &operations.Local{Control: i.control, Health: i.Health, Backup: i.takeBackup}
	limit := memory.Choose(i.cfg.MemoryLimit).Bytes
	own.Lists, own.Exports = operations.NewTurns(limit), operations.NewTurns(limit)
	if !i.cfg.WithoutBroker {
		own.Name, own.Cluster = i.cfg.BrokerName, i.cfg.BrokerClusterName
	}
	dialer := client.Dialer{TLS: i.transport.Outgoing}
	// A server that checks nobody must not lend its super user to its visitors.
	if i.access.Guard() != nil || i.access.ProxySigns() {
		dialer = i.access.Sign(dialer)
	}
	servers := admin.New(admin.Options{NameServers: i.cfg.NameServers(), Timeout: calllimit.Of(operationsTimeout), Dialer: dialer})
	i.operations = &operations.Cluster{Client: servers, Groups: i.brokerGroups, NameServers: i.nameServers, Own: own, Token: i.adminToken()}
	i.operations.Lists = operations.NewTurns(limit)
	demanded := i.adminToken()
	if i.access.Guard() != nil {
		demanded = "" // a permitted user needs no token, as on the HTTP port
	}
	i.operationServer = operations.NewServer(own, demanded, clock.Real{}, i.log.WithField("part", "operations"))
}

func (i *Instance) closeOperations() error {
	i.operationServer.Close()
	return i.operations.Client.Close()
}

// nameServers returns the addresses of the built-in and the external name servers.
func (i *Instance) nameServers() (addrs []string) {
	n := i.current()
	if n == nil {
		return nil
	}
	if n.namesrv != nil {
		addrs = append(addrs, i.NameServerAddr())
	}
	return append(addrs, n.externalNameServers(i.settings(n))...)
}

// settings returns those of the running broker, or else those of the start.
func (i *Instance) settings(n *node) *config.Config {
	if run := n.slot.latest.Load(); run != nil {
		return run.broker.Config()
	}
	return i.cfg.Config
}

// brokerGroups joins the groups of the built-in and the external name servers.
func (i *Instance) brokerGroups(ctx context.Context) ([]admin.BrokerGroup, error) {
	n := i.current()
	if n == nil {
		return nil, nil
	}
	run := n.slot.latest.Load()
	external := n.externalNameServers(i.settings(n))
	var builtIn map[string]remoting.BrokerData
	if n.namesrv != nil {
		builtIn = n.namesrv.Groups()
		// The files of many lone servers name a name server that does not exist.
		if run != nil && !run.external.HasRegistered() {
			external = nil
		}
	}
	return i.operations.Client.Via(external).BrokerGroups(ctx, builtIn)
}
