package transport

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"
)

// protocols are the acceptors of a server that shares its ports. The acceptor of a port identifies the protocol of a
// connection, applies that protocol's rules and forwards the connection to that protocol's Receiver.
type protocols struct{ remoting, grpc, http *Acceptor }

func (p *protocols) share() {
	for name, a := range map[string]*Acceptor{"remoting": p.remoting, "gRPC": p.grpc, "HTTP": p.http} {
		a.portTLS = a.sharedTLS()
		a.name, a.shared = name, p
	}
}

// Unshared returns an acceptor with a's rules for a further port, which neither forwards connections nor gets any.
func (a *Acceptor) Unshared() *Acceptor {
	return &Acceptor{
		Mode: a.Mode, TLS: a.TLS, TrustedProxies: a.TrustedProxies, Log: a.Log, Memory: a.Memory,
		trustsLoopback: a.trustsLoopback, urgent: a.urgent, clientAuth: a.clientAuth,
	}
}

// A Receiver takes over a connection that arrived on another protocol's port. c is the application's view of raw.
type Receiver func(raw, c net.Conn)

// ErrForwarded reports that a Receiver owns the connection now. The caller must not touch it again.
var ErrForwarded = errors.New("forwarded to the server of another protocol")

// Receive makes r the Receiver of a's protocol until stop is called.
func (a *Acceptor) Receive(r Receiver) (stop func()) {
	a.receiver.Store(&r)
	return func() { a.receiver.CompareAndSwap(&r, nil) }
}

// signatureLen bytes identify a protocol. As the length of a remoting frame, any four letters exceed the limit.
const signatureLen = 4

// identify returns the acceptor for the first plaintext bytes, or nil if it needs more. Bytes of no known protocol
// stay with a.
func (a *Acceptor) identify(first []byte) *Acceptor {
	switch {
	case a.shared == nil:
		return a
	case len(first) > 0 && first[0] == 0:
		return a.shared.remoting
	case len(first) < signatureLen:
		return nil
	}
	switch string(first[:signatureLen]) {
	case "PRI ":
		return a.shared.grpc
	case "GET ", "HEAD", "POST", "PUT ", "DELE", "PATC", "OPTI":
		return a.shared.http
	}
	return a
}

// identifyALPN returns the acceptor for a TLS client's offer. Browsers offer both versions of HTTP.
func (a *Acceptor) identifyALPN(offer []string) *Acceptor {
	h1, h2 := slices.Contains(offer, "http/1.1"), slices.Contains(offer, "h2")
	switch {
	case h2 && (!h1 || a == a.shared.grpc):
		return a.shared.grpc
	case h1:
		return a.shared.http
	}
	return a
}

// sharedTLS returns the TLS configuration of a's port. Each handshake uses the certificate and the client
// authentication of the protocol that the client offers.
func (a *Acceptor) sharedTLS() *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		return a.identifyALPN(hello.SupportedProtos).TLS.GetConfigForClient(hello)
	}}
}

// identifySecured identifies a connection after the handshake. Remoting and simple HTTPS clients use no ALPN, so the first
// bytes decide.
func (a *Acceptor) identifySecured(c *tls.Conn) (net.Conn, *Acceptor, error) {
	if a.shared == nil {
		return c, a, nil
	}
	if negotiated := c.ConnectionState().NegotiatedProtocol; negotiated != "" {
		return c, a.identifyALPN([]string{negotiated}), nil
	}
	if err := c.SetReadDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return nil, nil, err
	}
	first := make([]byte, signatureLen)
	// A client that stays silent or leaves remains with a, whose server meets any read error again.
	n, _ := io.ReadFull(c, first)
	target := cmp.Or(a.identify(first[:n]), a)
	if target.clientAuth != tls.NoClientCert && target.clientAuth != a.clientAuth {
		return nil, nil, fmt.Errorf("%s checks client certificates, and the %s port asks for none", target.name, a.name)
	}
	_ = c.SetReadDeadline(time.Time{}) // fails only on a closed socket
	return securedConn{&replayConn{Conn: c, unread: first[:n], client: c.RemoteAddr()}, c}, target, nil
}

// securedConn lets net/http see that a connection is encrypted.
type securedConn struct {
	*replayConn
	tls *tls.Conn
}

func (c securedConn) ConnectionState() tls.ConnectionState { return c.tls.ConnectionState() }

// forward passes a connection to a's Receiver.
func (a *Acceptor) forward(raw, c net.Conn) error {
	receive := a.receiver.Load()
	if receive == nil {
		return fmt.Errorf("the client speaks %s, which this server does not serve now", a.name)
	}
	(*receive)(raw, c)
	return ErrForwarded
}
