package node_test

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/app/node"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testcert"
	"github.com/wheelmq/wheelmq/remoting"
)

// A visitor opens one connection per request: an optional PROXY header, then optional TLS.
type visitor struct {
	t            *testing.T
	addr, header string
	tls          *tls.Config
}

func (g guarded) onEveryPort(test func(v visitor)) {
	ports := map[string]string{
		"namesrv": g.NameServerAddr(), "broker": g.BrokerAddr(), "grpc": g.GRPCAddr(), "http": g.HTTPAddr(),
	}
	for name, addr := range ports {
		g.t.Run(name, func(t *testing.T) { test(visitor{t: t, addr: addr}) })
	}
}

func (v visitor) secured(certificates []tls.Certificate, alpn ...string) visitor {
	v.tls = &tls.Config{InsecureSkipVerify: true, Certificates: certificates, NextProtos: alpn}
	return v
}

// send writes a request in two parts. A refusal shows in the answer, so write errors do not matter.
func (v visitor) send(request string) io.Reader {
	c := require.Value(net.Dial("tcp", v.addr))(v.t)
	v.t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(await.Patience))
	fmt.Fprint(c, v.header)
	if v.tls != nil {
		c = tls.Client(c, v.tls)
	}
	fmt.Fprint(c, request[:2])
	fmt.Fprint(c, request[2:])
	return c
}

// unanswered is the status of a request that gets no answer in its protocol.
const unanswered = -1

func (v visitor) wantHTTP(want int, path string) {
	v.t.Helper()
	got := unanswered
	answer := v.send("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n")
	if reply, err := http.ReadResponse(bufio.NewReader(answer), nil); err == nil {
		got = reply.StatusCode
	}
	assert.Equal(v.t, got, want, "GET %s after %q: status", path, v.header)
}

func (v visitor) wantRemoting(want, code int32) {
	v.t.Helper()
	header := fmt.Sprintf("{\"code\":%d,\r\n\r\n\"opaque\":1}", code) // an HTTP server waits for the empty line
	answer := v.send(fmt.Sprintf("\x00\x00\x00%c\x00\x00\x00%c%s", len(header)+4, len(header), header))
	reply, frame := remoting.Command{Code: unanswered}, make([]byte, 4)
	if _, err := io.ReadFull(answer, frame); err == nil && frame[0] == 0 {
		rest, _ := io.ReadAll(io.LimitReader(answer, int64(binary.BigEndian.Uint32(frame))))
		if remoting.Decode(append(frame, rest...), &reply) != nil {
			reply.Code = unanswered
		}
	}
	assert.Equal(v.t, reply.Code, want, "%d: %s", code, reply.Remark)
}

// wantGRPC checks whether the server answers the preface of HTTP/2 with its SETTINGS frame.
func (v visitor) wantGRPC(want bool) {
	v.t.Helper()
	head := make([]byte, 9)
	_, err := io.ReadFull(v.send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), head)
	got := err == nil && head[3] == 4
	assert.Equal(v.t, got, want, "gRPC is served: %v (%v), want %v", got, err, want)
}

func TestSharedPorts_ServeEveryProtocol(t *testing.T) {
	g := startGuarded(t, node.Config{})
	for range 2 {
		g.onEveryPort(func(v visitor) {
			for _, v := range []visitor{v, v.secured(nil)} {
				v.wantRemoting(remoting.Success, remoting.GetBrokerClusterInfo)
				v.wantRemoting(remoting.Success, remoting.GetAllTopicConfig)
				v.wantHTTP(http.StatusOK, "/admin/")
				v.wantGRPC(true)
			}
			v.secured(nil, "h2").wantGRPC(true)
			v.secured(nil, "http/1.1").wantHTTP(http.StatusOK, "/health")
		})
		require.NoError(t, g.Restart(t.Context()))
	}
	visitor{t: t, addr: g.NameServerAddr()}.secured(nil, "h2", "http/1.1").wantHTTP(http.StatusOK, "/health")
}

func TestSharedPorts_Off(t *testing.T) {
	g := startGuarded(t, node.Config{}, "sharePorts=false")
	v := visitor{t: t, addr: g.NameServerAddr()}
	v.wantRemoting(remoting.RequestCodeNotSupported, remoting.GetAllTopicConfig)
	v.wantHTTP(unanswered, "/health")
	v.secured(nil, "http/1.1").wantHTTP(unanswered, "/health")
	v.wantGRPC(false)
	visitor{t: t, addr: g.BrokerAddr()}.wantRemoting(remoting.RequestCodeNotSupported, remoting.GetBrokerClusterInfo)
	visitor{t: t, addr: g.HTTPAddr()}.wantRemoting(unanswered, remoting.GetAllTopicConfig)
}

func TestSharedPorts_KeepPermissions(t *testing.T) {
	startGuarded(t, node.Config{}, protection...).onEveryPort(func(v visitor) {
		v.wantRemoting(remoting.Success, remoting.GetBrokerClusterInfo)
		v.wantRemoting(remoting.NoPermission, remoting.GetAllTopicConfig)
		v.wantRemoting(remoting.NoPermission, remoting.UpdateNamesrvConfig)
		v.wantHTTP(http.StatusUnauthorized, "/admin/")
	})
}

func TestSharedPorts_ProxyHeaderIsNeverLocal(t *testing.T) {
	for trusted, want := range map[string]int{"": unanswered, "127.0.0.1": http.StatusForbidden} {
		startGuarded(t, node.Config{}, "trustedProxies="+trusted).onEveryPort(func(v visitor) {
			for _, source := range []string{"TCP4 127.0.0.1 127.0.0.1 1 2", "TCP6 ::1 ::1 1 2", "UNKNOWN"} {
				v.header = "PROXY " + source + "\r\n"
				for _, v := range []visitor{v, v.secured(nil), v.secured(nil, "http/1.1")} {
					v.wantHTTP(want, "/admin/")
				}
			}
		})
	}
}

func TestSharedPorts_KeepTLSRules(t *testing.T) {
	ca := testcert.NewCA(t)
	own, issued := ca.Issue(t, "localhost"), ca.Issue(t, "client")
	certificate := require.Value(tls.LoadX509KeyPair(issued.CertPath, issued.KeyPath))(t)
	mutual := []string{
		"tls.server.certPath=" + own.CertPath, "tls.server.keyPath=" + own.KeyPath,
		"tls.server.need.client.auth=require", "tls.server.authClient=true", "tls.server.trustCertPath=" + ca.CertPath,
	}
	startGuarded(t, node.Config{}, mutual...).onEveryPort(func(v visitor) {
		v.secured(nil, "h2").wantGRPC(true)
		v.secured(nil).wantRemoting(unanswered, remoting.GetAllTopicConfig)
		v.secured(nil, "http/1.1").wantRemoting(unanswered, remoting.GetAllTopicConfig)
	})
	startGuarded(t, node.Config{}, append(mutual, "tls.server.mode=enforcing")...).onEveryPort(func(v visitor) {
		v.wantRemoting(unanswered, remoting.GetAllTopicConfig)
		v.wantGRPC(false)
		v.wantHTTP(http.StatusOK, "/live")
		v.wantHTTP(http.StatusForbidden, "/admin/")
		v.secured(nil).wantRemoting(unanswered, remoting.GetAllTopicConfig)
		v.secured(nil, "h2").wantGRPC(false)
		v.secured(nil, "http/1.1").wantHTTP(unanswered, "/admin/")
		v = v.secured([]tls.Certificate{certificate})
		v.wantRemoting(remoting.Success, remoting.GetAllTopicConfig)
		v.wantHTTP(http.StatusOK, "/admin/")
	})
}

// The test API serves no other Host than this machine's own.
func TestHTTPAddr_IsOfThisMachine(t *testing.T) {
	i := startGuarded(t, node.Config{}, "bindAddress=0.0.0.0")
	addr := i.HTTPAddr()
	assert.True(t, strings.HasPrefix(addr, "127.0.0.1:"), "http address %s", addr)
}
