package wheelmq_test

import (
	"crypto/tls"
	"net"
	"testing"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/admin"
	"github.com/wheelmq/wheelmq/internal/await"
	"github.com/wheelmq/wheelmq/internal/testcert"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
	"github.com/wheelmq/wheelmq/transport"
)

func withHost(host, addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return net.JoinHostPort(host, port)
}

func TestEveryPortServesIPv4AndIPv6(t *testing.T) {
	t.Parallel()
	probe, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skip("no IPv6:", err)
	}
	probe.Close()
	for _, bind := range []string{"0.0.0.0", "::"} {
		g := startGuarded(t, wheelmq.Config{}, "bindAddress="+bind)
		for _, addr := range []string{g.NameServerAddr(), g.BrokerAddr(), g.GRPCAddr(), g.HTTPAddr()} {
			for _, host := range []string{"127.0.0.1", "::1"} {
				c := admin.New(admin.Options{NameServers: []string{withHost(host, addr)}, Timeout: await.Patience})
				brokers, err := c.Brokers(t.Context())
				c.Close()
				if want := withHost(host, g.BrokerAddr()); err != nil || len(brokers) != 1 || brokers[0].Addr != want {
					t.Fatalf("bound to %s, the routes at %s have %v, %v; want %s", bind, withHost(host, addr), brokers, err, want)
				}
				if reply := g.callAt(brokers[0].Addr, "", remoting.SendMessageV2, sendFields("orders"), "x"); reply.Code != 0 {
					t.Errorf("send to %s: %d %s", brokers[0].Addr, reply.Code, reply.Remark)
				}
			}
		}
	}
}

func TestACertificateForTheNameServersNameFitsItsBrokers(t *testing.T) {
	t.Parallel()
	ca := testcert.NewCA(t)
	pair := ca.Issue(t, "localhost")
	g := startGuarded(t, wheelmq.Config{}, "tls.server.mode=enforcing", "tls.server.certPath="+pair.CertPath, "tls.server.keyPath="+pair.KeyPath)
	for _, c := range []struct {
		nameServer string
		trusted    *testcert.Pair
		want       bool
	}{{"localhost:1", ca, true}, {"other.example:1", ca, false}, {"127.0.0.1:1", ca, false}, {"localhost:1", testcert.NewCA(t), false}} {
		keys, err := transport.OpenKeyStore(transport.Files{Trust: c.trusted.CertPath}, nil)
		if err != nil {
			t.Fatal(err)
		}
		dialer := client.Dialer{TLS: func() *tls.Config { return transport.ClientTLS(keys, new(tls.Config), transport.VerifyChainAndName) }}
		queries := admin.New(admin.Options{NameServers: []string{c.nameServer}, Timeout: await.Patience, Dialer: dialer})
		_, err = queries.Entries(t.Context(), admin.Broker{Addr: g.BrokerAddr()})
		queries.Close()
		if (err == nil) != c.want {
			t.Errorf("by way of %s: %v", c.nameServer, err)
		}
	}
}
