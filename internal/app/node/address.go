package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/wheelmq/wheelmq/config"
)

// findHost returns the broker's address for message ids: brokerIP1, else the bound address, else the machine's first
// address. Clients connect to it to view a message.
func (n *node) findHost() (addr netip.Addr, why string, err error) {
	if host := n.cfg.BrokerIP1; host != "" {
		addr, err := resolve(host)
		if err == nil {
			return addr, "brokerIP1", nil
		}
		// The name may exist only in the clients' network.
		n.log.WithError(err).Warn("cannot resolve brokerIP1: routes will use the host name, and message IDs will use this machine's address")
	}
	return ListeningHost(n.cfg.BindAddress)
}

// ListeningHost returns an address of a server that is bound to bind, if possible one that other machines can reach.
func ListeningHost(bind string) (addr netip.Addr, why string, err error) {
	if addr, err = netip.ParseAddr(bind); err != nil && bind != "" {
		addr, err = resolve(bind)
	}
	if err == nil && !addr.IsUnspecified() {
		return addr, "bindAddress", nil
	}
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return addr, "", fmt.Errorf("wheelmq: %w", err)
	}
	for _, a := range addrs {
		prefix, err := netip.ParsePrefix(a.String())
		if err == nil && prefix.Addr().Is4() && !prefix.Addr().IsLoopback() && !prefix.Addr().IsLinkLocalUnicast() {
			return prefix.Addr(), "first IPv4 address of this machine; set brokerIP1 to choose another", nil
		}
	}
	return netip.MustParseAddr("127.0.0.1"), "no other address on this machine", nil
}

const resolveTimeout = 3 * time.Second

// resolve returns an address of host. It prefers IPv4, because old clients parse only such message ids.
func resolve(host string) (netip.Addr, error) {
	ctx, cancel := context.WithTimeout(context.Background(), resolveTimeout)
	defer cancel()
	addrs, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return netip.Addr{}, err
	}
	v4 := slices.IndexFunc(addrs, func(a netip.Addr) bool { return a.Unmap().Is4() })
	return addrs[max(v4, 0)].Unmap(), nil
}

// localAddr returns the address at which a client on this machine reaches port.
func localAddr(bind string, port uint16) string {
	if addr, err := netip.ParseAddr(bind); err != nil || addr.IsUnspecified() {
		bind = "127.0.0.1"
	}
	return hostPort(bind, int(port))
}

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// ports are the ports of an instance. They stay the same across restarts.
type ports struct {
	broker, namesrv uint16
	grpc            uint16           // 0 for none
	grpcTaken       atomic.Bool      // by another program
	keptGRPC        *net.TCPListener // see listenGRPC
	releases        []func() error
	lastConfig      atomic.Pointer[config.Config] // see brokerConfig
}

// choose replaces each port 0 with a free port, which stays reserved until release. Message IDs contain the broker's port, so
// the broker needs the number before listening.
func (p *ports) choose(cfg *Config) (err error) {
	if port, _ := cfg.grpcPort(); port != 0 {
		if p.grpc, err = p.reserve(cfg.BindAddress, max(port, 0)); err != nil {
			return err
		}
	}
	if !cfg.WithoutBroker {
		if p.broker, err = p.reserve(cfg.BindAddress, cfg.ListenPort); err != nil {
			return err
		}
	}
	if !cfg.WithoutNameServer {
		p.namesrv, err = p.reserve(cfg.BindAddress, cfg.NamesrvListenPort)
	}
	return err
}

func (p *ports) reserve(bind string, port int) (uint16, error) {
	if port != 0 {
		return uint16(port), nil
	}
	free, release, err := reservePort(bind)
	if err != nil {
		return 0, fmt.Errorf("wheelmq: no free port: %w", err)
	}
	p.releases = append(p.releases, release)
	return free, nil
}

// release frees the reserved ports.
func (p *ports) release() error {
	var all []error
	for _, release := range p.releases {
		all = append(all, release())
	}
	p.releases, p.keptGRPC = nil, nil
	return errors.Join(all...)
}
