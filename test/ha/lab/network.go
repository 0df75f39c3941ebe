package lab

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

// maxHosts includes the test's own host.
const maxHosts = 12

// nobody is a hardware address that no host has. A packet sent to it vanishes without an error, as in a real
// partition; a blackhole route would make connect fail at once.
const nobody = "02:ff:00:00:00:00"

var networks atomic.Int32

// Network is a bridge with hosts. It belongs to one goroutine.
type Network struct {
	// Client is the host of the test process.
	Client *Host

	tb    testing.TB
	id    int
	hosts int
	cuts  map[*Host][]*Host
}

// Host is a network namespace with one address.
type Host struct {
	IP string

	tb                     testing.TB
	mac, device, namespace string
}

// NewNetwork creates a network, or skips the test where namespaces are not allowed.
func NewNetwork(tb testing.TB) *Network {
	tb.Helper()
	needNamespaces(tb)
	n := &Network{tb: tb, id: int(networks.Add(1)), hosts: 1, cuts: make(map[*Host][]*Host)}
	n.Client = n.host(1)
	n.Client.device = fmt.Sprint("bridge", n.id)
	n.Client.ip("link add name " + n.Client.device + " type bridge")
	tb.Cleanup(func() { n.Client.ip("link delete dev " + n.Client.device) })
	n.configure(n.Client)
	return n
}

// AddHost creates a host.
func (n *Network) AddHost() *Host {
	n.tb.Helper()
	n.hosts++
	require.AtMost(n.tb, n.hosts, maxHosts, "hosts of a network")
	h := n.host(n.hosts)
	h.device, h.namespace = "eth0", fmt.Sprintf("net%dhost%d", n.id, n.hosts)
	n.Client.ip("netns add " + h.namespace)
	n.tb.Cleanup(func() { n.Client.ip("netns delete " + h.namespace) })
	n.Client.ip(
		fmt.Sprintf("link add name %s type veth peer name %s netns %[1]s", h.namespace, h.device),
		fmt.Sprintf("link set dev %s master %s up", h.namespace, n.Client.device))
	n.configure(h)
	return h
}

func (n *Network) host(number int) *Host {
	high, low := n.id>>8, n.id&0xFF
	return &Host{
		tb: n.tb, IP: fmt.Sprintf("10.%d.%d.%d", high, low, number),
		mac: fmt.Sprintf("02:00:00:%02x:%02x:%02x", high, low, number),
	}
}

// configure gives h its address and a fixed table of neighbours.
func (n *Network) configure(h *Host) {
	n.tb.Helper()
	commands := []string{
		"link set dev lo up",
		fmt.Sprintf("link set dev %s address %s up", h.device, h.mac),
		fmt.Sprintf("address add %s/24 dev %s", h.IP, h.device),
	}
	for i := range maxHosts {
		other := n.host(i + 1)
		commands = append(commands, h.neighbour(other, other.mac))
	}
	h.ip(commands...)
}

// Drop discards the packets from one host to others. The opposite direction stays open.
func (n *Network) Drop(from *Host, to ...*Host) {
	n.tb.Helper()
	from.ip(lists.Map(to, func(h *Host) string { return from.neighbour(h, nobody) })...)
	n.cuts[from] = append(n.cuts[from], to...)
}

// Cut discards the packets between one host and others, in both directions.
func (n *Network) Cut(h *Host, others ...*Host) {
	n.tb.Helper()
	n.Drop(h, others...)
	for _, other := range others {
		n.Drop(other, h)
	}
}

// Heal undoes every Drop and Cut.
func (n *Network) Heal() {
	n.tb.Helper()
	for from, to := range n.cuts {
		from.ip(lists.Map(to, func(h *Host) string { return from.neighbour(h, h.mac) })...)
	}
	clear(n.cuts)
}

func (h *Host) neighbour(other *Host, mac string) string {
	return fmt.Sprintf("neighbour replace %s lladdr %s dev %s nud permanent", other.IP, mac, h.device)
}

// ip runs commands of ip(8) on the host.
func (h *Host) ip(commands ...string) {
	h.tb.Helper()
	require.NoError(h.tb, run(strings.Join(commands, "\n")+"\n", h.command("ip", "-batch", "-")...))
}

// command returns the command line that runs args on the host, under the same pid.
func (h *Host) command(args ...string) []string {
	if h.namespace == "" {
		return args
	}
	return slices.Concat([]string{"nsenter", "--net=/run/netns/" + h.namespace}, args)
}
