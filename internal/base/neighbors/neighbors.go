// Package neighbors tells a container's neighbors from the clients that come through a published port. Docker forwards such
// a port from the network's gateway, or keeps the address of a remote client. Only Linux has containers, so elsewhere
// nothing is a neighbor or a gateway.
package neighbors

import (
	"encoding/binary"
	"encoding/hex"
	"math/bits"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/clock"
)

// Routes is what a routing table says about the directly connected networks.
type Routes struct {
	Networks []netip.Prefix
	Gateways []netip.Addr // of all routes
	Defaults []netip.Addr // the gateways of the default routes
}

// IsDefaultGateway reports whether a default route leads through addr.
func (r Routes) IsDefaultGateway(addr netip.Addr) bool { return slices.Contains(r.Defaults, addr) }

// IsNeighbor reports whether addr is in a directly connected network, and is not a gateway.
func (r Routes) IsNeighbor(addr netip.Addr) bool {
	return !slices.Contains(r.Gateways, addr) && slices.ContainsFunc(r.Networks, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// IsOutside reports whether a client that connected to reached has come through a published port.
func (r Routes) IsOutside(reached, client netip.Addr) bool {
	reached, client = reached.Unmap().WithZone(""), client.Unmap().WithZone("")
	// Rootless Podman forwards a published port from the container's own address.
	return !client.IsLoopback() && (client == reached || !r.IsNeighbor(client))
}

// freshMs is short, because a running container can join a network, and a client keeps a wrong route for 30 s.
const freshMs = 20

// A cache bounds how often the table is read.
type cache struct {
	clock clock.Clock
	read  func(name string) ([]byte, error)

	mu      sync.Mutex // guards the fields below
	routes  Routes
	untilMs int64
}

var system = cache{clock: clock.Real{}, read: os.ReadFile}

// Current returns the routes of this process. It reads /proc, because listing the interfaces would wait for the kernel's
// network lock, which an event loop must not.
func Current() Routes { return system.current() }

func (c *cache) current() Routes {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := c.clock.NowMillis(); now >= c.untilMs || now < c.untilMs-freshMs {
		v4, _ := c.read("/proc/self/net/route") // a missing table has no routes
		v6, _ := c.read("/proc/self/net/ipv6_route")
		c.routes, c.untilMs = parse(string(v4), string(v6)), now+freshMs
	}
	return c.routes
}

// parse reads the tables as fib_route_seq_show and ipv6_route_native_seq_show print them. It skips headings.
func parse(v4, v6 string) (r Routes) {
	for line := range strings.Lines(v4) {
		if f := strings.Fields(line); len(f) >= 8 {
			mask, _ := strconv.ParseUint(f[7], 16, 32)
			r.add(netip.PrefixFrom(addr4(f[1]), bits.OnesCount64(mask)), addr4(f[2]))
		}
	}
	for line := range strings.Lines(v6) {
		if f := strings.Fields(line); len(f) >= 5 {
			length, _ := strconv.ParseUint(f[1], 16, 8)
			r.add(netip.PrefixFrom(addr6(f[0]), int(length)), addr6(f[4]))
		}
	}
	return r
}

func (r *Routes) add(to netip.Prefix, via netip.Addr) {
	switch {
	case !to.IsValid() || !via.IsValid():
	case !via.IsUnspecified():
		r.Gateways = append(r.Gateways, via)
		if to.Bits() == 0 {
			r.Defaults = append(r.Defaults, via)
		}
	case to.Bits() > 0:
		r.Networks = append(r.Networks, to)
	}
}

// addr4 reads an address that is printed as a number in the machine's byte order.
func addr4(text string) netip.Addr {
	n, err := strconv.ParseUint(text, 16, 32)
	if err != nil {
		return netip.Addr{}
	}
	return netip.AddrFrom4([4]byte(binary.NativeEndian.AppendUint32(nil, uint32(n))))
}

func addr6(text string) netip.Addr {
	b, _ := hex.DecodeString(text) // a short result gives the zero address
	addr, _ := netip.AddrFromSlice(b)
	return addr
}
