package neighbors

import (
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
)

// The tables of a container on two networks, one of which has IPv6.
const (
	routes4 = `Iface	Destination	Gateway 	Flags	RefCnt	Use	Metric	Mask		MTU	Window	IRTT
eth0	00000000	010011AC	0003	0	0	0	00000000	0	0	0
eth0	000011AC	00000000	0001	0	0	0	0000FFFF	0	0	0
`
	secondNetwork = "eth1	0010A8C0	00000000	0001	0	0	0	00F0FFFF	0	0	0\n"
	routes6       = `fd000000000000010000000000000000 40 00000000000000000000000000000000 00 00000000000000000000000000000000 00000100 00000001 00000000 00000001     eth0
00000000000000000000000000000000 00 00000000000000000000000000000000 00 fd000000000000010000000000000001 00000400 00000001 00000000 00000003     eth0
00000000000000000000000000000000 00 00000000000000000000000000000000 00 00000000000000000000000000000000 ffffffff 00000001 00000000 00200200       lo
`
)

func TestRoutes(t *testing.T) {
	const throughANeighbor = "eth0	0000000A	090011AC	0003	0	0	0	000000FF	0	0	0\n"
	r := parse(routes4+secondNetwork+throughANeighbor, routes6)
	for addr, want := range map[string]struct{ neighbor, gateway bool }{
		"172.17.0.3": {neighbor: true}, "192.168.31.9": {neighbor: true}, "fd00:0:0:1::3": {neighbor: true},
		"172.17.0.1": {gateway: true}, "fd00:0:0:1::1": {gateway: true},
		"172.17.0.9": {}, "192.168.65.1": {}, "172.18.0.3": {}, "2001:db8::1": {},
	} {
		assert.Equal(t, r.IsNeighbor(netip.MustParseAddr(addr)), want.neighbor, addr)
		assert.Equal(t, r.IsDefaultGateway(netip.MustParseAddr(addr)), want.gateway, addr)
	}
}

func TestCurrent_SeesANetworkThatTheContainerJoinsLater(t *testing.T) {
	now, table := clock.NewVirtual(1000), routes4
	c := cache{clock: now, read: func(name string) ([]byte, error) {
		if strings.Contains(name, "ipv6") {
			return nil, os.ErrNotExist
		}
		return []byte(table), nil
	}}
	client := netip.MustParseAddr("192.168.16.3")
	assert.False(t, c.current().IsNeighbor(client))
	table += secondNetwork
	assert.False(t, c.current().IsNeighbor(client), "the table was read again at once")
	now.Set(1000 + freshMs)
	assert.True(t, c.current().IsNeighbor(client))
}

func FuzzParse(f *testing.F) {
	f.Add(routes4, routes6)
	f.Fuzz(func(t *testing.T, v4, v6 string) {
		for _, network := range parse(v4, v6).Networks {
			assert.True(t, network.IsValid() && network.Bits() > 0, network)
		}
	})
}
