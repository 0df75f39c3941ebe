package node

import (
	"strconv"
	"sync"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/registration"
	"github.com/wheelmq/wheelmq/config"
)

// followAddress advertises the brokerIP1 and listenPort that are set at run time. Testcontainers classes for RocketMQ
// set them when they have learned the mapped port. The socket stays where it is.
func (n *node) followAddress(b *broker.Broker, r *registration.Service) {
	if !n.cfg.StartedByScript {
		return
	}
	var mu sync.Mutex // keeps the first call from overwriting a later one
	follow := func() {
		mu.Lock()
		defer mu.Unlock()
		now, host, port := b.Config(), "", ""
		if now.BrokerIP1 != n.cfg.BrokerIP1 {
			host = now.BrokerIP1
		}
		if now.ListenPort != n.cfg.ListenPort {
			port = strconv.Itoa(now.ListenPort)
		}
		n.ports.lastConfig.Store(now)
		r.Advertise(host, port)
	}
	b.OnConfigChange(func(_, _ *config.Config) { follow() })
	follow() // the broker's port is open already
}

// brokerConfig returns the configuration for a new run of the broker. An address that was set at run time is not saved,
// but it lasts as long as the process and its port mapping do.
func (n *node) brokerConfig() *config.Config {
	last := n.ports.lastConfig.Load()
	if last == nil {
		return n.cfg.Config
	}
	c := *n.cfg.Config
	c.BrokerIP1, c.ListenPort = last.BrokerIP1, last.ListenPort
	return &c
}
