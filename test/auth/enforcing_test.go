package auth

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testcert"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/suite"
	"github.com/wheelmq/wheelmq/test/wire"
)

// A name server and a broker, both WheelMQ, admit only TLS with a client certificate.
func TestEnforcingHoldsOnEveryPort(t *testing.T) {
	parallel(t)
	ca := testcert.NewCA(t)
	own := ca.Issue(t, peer.Loopback)
	port := require.Value(peer.FreeBrokerPort())(t)
	conf := protected(map[string]string{
		"bindAddress": peer.Loopback, "listenPort": strconv.Itoa(port), "namesrvListenPort": "0", "httpPort": "0",
		"tls.server.mode": "enforcing", "tls.server.need.client.auth": "require",
		"tls.server.authClient": "true", "tls.client.authServer": "true",
	})
	for _, side := range []string{"tls.server.", "tls.client."} {
		conf[side+"certPath"], conf[side+"keyPath"], conf[side+"trustCertPath"] = own.CertPath, own.KeyPath, ca.CertPath
	}
	names := embed(t, wheelmq.Config{WithoutBroker: true}, conf)
	conf["namesrvAddr"] = names.NameServerAddr()
	broker := embed(t, wheelmq.Config{WithoutNameServer: true}, conf)

	route, _ := (&wire.Frame{Code: 105, Ext: map[string]string{"topic": "broker-a"}}).Encode()
	suite.Eventually(t, patience, "the registration over TLS", func() bool {
		answer, err := wire.ReadFrame(talk(t, names.NameServerAddr(), presenting(t, own), route))
		return err == nil && answer.Code == 0
	})
	const http2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00"
	for way, c := range map[string]*tls.Config{
		"plaintext": nil, "no certificate": {InsecureSkipVerify: true},
		"a foreign certificate": presenting(t, testcert.NewCA(t).Issue(t, "client")), "a certificate": presenting(t, own),
	} {
		admitted := way == "a certificate"
		for addr, request := range map[string][]byte{
			names.NameServerAddr(): route, broker.BrokerAddr(): route, peer.Address(port - 2): route,
			broker.GRPCAddr(): []byte(http2Preface),
		} {
			_, err := talk(t, addr, c, request).Read(make([]byte, 1))
			assert.Equal(t, err == nil, admitted, "%s with %s: %v", addr, way, err)
		}
		for path, want := range map[string]bool{"/admin/pending": admitted, "/live": admitted || c == nil, "/metrics": admitted || c == nil} {
			request := "GET " + path + " HTTP/1.0\r\nAuthorization: Bearer " + superUser + ":" + superSecret + "\r\n\r\n"
			status := make([]byte, len("HTTP/1.0 200"))
			_, _ = io.ReadFull(talk(t, broker.HTTPAddr(), c, []byte(request)), status)
			assert.Equal(t, string(status[9:]) == strconv.Itoa(http.StatusOK), want, "%s with %s: %q", path, way, status)
		}
	}
}

func embed(t *testing.T, cfg wheelmq.Config, conf map[string]string) *wheelmq.Instance {
	log := logrus.New()
	log.SetOutput(t.Output())
	cfg.Config, cfg.Log, cfg.Test = config.Default(), log, &wheelmq.TestConfig{Memory: true}
	for key, value := range conf {
		require.Value(cfg.Set(key + "=" + value))(t)
	}
	instance := require.Value(wheelmq.Start(t.Context(), cfg))(t)
	t.Cleanup(func() { _ = instance.Close(context.Background()) })
	return instance
}

// presenting offers a certificate whichever authorities the server asks for.
func presenting(t *testing.T, pair *testcert.Pair) *tls.Config {
	certificate := require.Value(tls.LoadX509KeyPair(pair.CertPath, pair.KeyPath))(t)
	return &tls.Config{InsecureSkipVerify: true, GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &certificate, nil
	}}
}

// talk sends a request, over TLS unless c is nil. A refusal shows when the answer is read.
func talk(t *testing.T, addr string, c *tls.Config, request []byte) io.Reader {
	conn := require.Value(net.Dial("tcp", addr))(t)
	if c != nil {
		conn = tls.Client(conn, c)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(patience))
	_, _ = conn.Write(request)
	return conn
}
