package node

import (
	"net/netip"
	"testing"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/compat"
	"github.com/wheelmq/wheelmq/internal/base/neighbors"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
)

func TestAdvertise(t *testing.T) {
	t.Parallel()
	a := require.Value(parseAdvertise("172.17.0.0/16=broker:10911;172.17.3.4=later:1; 127.0.0.1=localhost:20911;mq.example.org:31011"))(t)
	for client, want := range map[string]string{
		"172.17.3.4": "broker:10911", "::ffff:172.17.3.4": "broker:10911", "127.0.0.1": "localhost:20911", "192.0.2.7": "mq.example.org:31011", "2001:db8::1": "mq.example.org:31011",
	} {
		got := a.to(netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr(client))
		assert.Equal(t, got, want, "a client at %s is told", client)
	}
	got := a.to(netip.MustParseAddr("172.17.0.2"), netip.MustParseAddr("192.0.2.7"))
	assert.Equal(t, got, "broker:10911", "a client that reached 172.17.0.2 is told")
	a = require.Value(parseAdvertise(""))(t)
	assert.Equal(t, a.to(netip.IPv6Loopback(), netip.IPv6Loopback()), "", "nothing")
	for _, bad := range []string{"host", "host:0", "host:70000", ":10911", "net=host:1", "10.0.0.0/99=host:1", "10.0.0.1=host"} {
		assert.ErrorContains(t, rig.Err(parseAdvertise(bad)), "advertise=", bad)
	}
}

func bridgeRoutes() neighbors.Routes {
	gateways := []netip.Addr{netip.MustParseAddr("172.17.0.1")}
	return neighbors.Routes{Networks: []netip.Prefix{netip.MustParsePrefix("172.17.0.0/16")}, Gateways: gateways, Defaults: gateways}
}

func TestAdvertise_AsInTheLastRelease(t *testing.T) {
	t.Setenv(compat.Env, string(compat.V050))
	for _, c := range []struct{ advertise, published, client, want string }{
		{"172.17.0.0/16=mq:1;localhost:2", "", "172.17.0.1", "mq:1"}, {"localhost:2", "localhost:2", "172.17.0.3", "localhost:2"},
	} {
		a := require.Value(advertisedBy(&config.Config{Advertise: c.advertise, PublishedAddress: c.published}))(t)
		a.routes = bridgeRoutes
		assert.Equal(t, a.to(netip.MustParseAddr("172.17.0.2"), netip.MustParseAddr(c.client)), c.want)
	}
}

func TestAdvertise_InAContainer(t *testing.T) {
	t.Parallel()
	const out = "127.0.0.1:19876"
	type told struct{ host, remote, neighbor, itself string } // "" is the address that the client reached
	for name, c := range map[string]struct {
		advertise, published string
		want                 told
	}{
		"publishedAddress is for clients outside":    {"", out, told{host: out, remote: out}},
		"an equal advertise is for older images":     {out, out, told{host: out, remote: out}},
		"another advertise is the user's":            {"proxy:1", out, told{"proxy:1", "proxy:1", "proxy:1", "proxy:1"}},
		"advertise serves proxies and tunnels":       {out, "", told{out, out, out, out}},
		"the gateway is not part of its network":     {"172.17.0.0/16=mq:1;" + out, "", told{out, "mq:1", "mq:1", out}},
		"unless the rule has a loopback address":     {"172.17.0.0/16=" + out + ";mq:1", "", told{out, out, out, "mq:1"}},
		"unless the other address is not local":      {"172.17.0.0/16=mq:1;public:1", "", told{"mq:1", "mq:1", "mq:1", "public:1"}},
		"unless there is no other address":           {"172.17.0.0/16=mq:1", "", told{"mq:1", "mq:1", "mq:1", ""}},
		"unless the rule names only the gateway":     {"172.17.0.1=host:1;mq:1", "", told{"host:1", "mq:1", "mq:1", "mq:1"}},
		"unless the rule names the server's address": {"172.17.0.2=host:1;mq:1", "", told{"host:1", "host:1", "host:1", "mq:1"}},
	} {
		t.Run(name, func(t *testing.T) {
			a := require.Value(advertisedBy(&config.Config{Advertise: c.advertise, PublishedAddress: c.published}))(t)
			a.routes = bridgeRoutes
			to := func(reached, client string) string {
				return a.to(netip.MustParseAddr(reached), netip.MustParseAddr(client))
			}
			assert.Equal(t, told{
				host: to("172.17.0.2", "::ffff:172.17.0.1"), remote: to("172.17.0.2", "192.0.2.7"),
				neighbor: to("172.17.0.2", "172.17.0.3"), itself: to("127.0.0.1", "127.0.0.1"),
			}, c.want)
			assert.Equal(t, to("172.17.0.2", "172.17.0.2") != "", true, "rootless Podman's forwarder gets a configured address")
		})
	}
	both := require.Value(advertisedBy(&config.Config{Advertise: out, PublishedAddress: out}))(t)
	assert.Equal(t, both.general, "", "the address for the neighbors of an external name server, and for other brokers")
	assert.ErrorContains(t, rig.Err(advertisedBy(&config.Config{PublishedAddress: "19876"})), `publishedAddress: "19876": expected host:port`)
}

func TestGRPCAdvertise_KeepsTheEndpointBehindAPublishedPort(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ advertise, published, want string }{
		{"127.0.0.1:19876", "", ""}, {"docker:19876", "docker:19876", ""}, {"", "docker:19876", ""}, {"docker:19876", "", "docker"},
	} {
		cfg := Config{Config: &config.Config{Advertise: c.advertise, PublishedAddress: c.published}}
		host, _ := require.Value(cfg.grpcAdvertise())(t)(netip.MustParseAddr("172.17.0.2"), netip.MustParseAddr("172.17.0.3"))
		assert.Equal(t, host, c.want, c)
	}
}
