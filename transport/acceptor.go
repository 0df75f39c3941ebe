package transport

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/base/memory"
)

// Mode is RocketMQ's tls.server.mode.
type Mode string

// The modes of a port.
const (
	Disabled   Mode = "disabled"   // plaintext only
	Permissive Mode = "permissive" // TLS and plaintext
	Enforcing  Mode = "enforcing"  // TLS only
)

const (
	tlsHandshakeRecord = 0x16 // the first byte of every TLS connection
	handshakeTimeout   = 30 * time.Second
	maxLoggedClients   = 1024
)

// Acceptor decides how a port treats new connections. The zero Mode accepts plaintext only.
type Acceptor struct {
	Mode Mode
	TLS  *tls.Config
	// TrustedProxies may send a PROXY header. A header from any other address closes the connection.
	TrustedProxies []netip.Prefix
	Log            logrus.FieldLogger
	// Memory, if set, bounds the connections of a Listener that have not finished their handshake.
	Memory *memory.Budget

	// trustsLoopback is set if the protocol grants more to clients on this machine.
	trustsLoopback bool
	urgent         bool               // see descriptors.Admit
	clientAuth     tls.ClientAuthType // of TLS

	// These are set if the server shares its ports.
	name     string // of the protocol
	shared   *protocols
	portTLS  *tls.Config
	receiver atomic.Pointer[Receiver]

	mu     sync.Mutex
	logged map[netip.Addr]time.Time // when each client's last refusal was logged
}

// Preface describes the first bytes of a connection.
type Preface struct {
	Client    netip.AddrPort // the source in the PROXY header, or the socket's peer
	HeaderLen int            // length of the PROXY header; 0 without one
	TLS       bool           // a TLS handshake follows the header
	Foreign   bool           // plaintext of another protocol follows
}

// ErrIncomplete reports that Inspect needs more bytes.
var ErrIncomplete = errors.New("incomplete connection preface")

// Inspect reads the first bytes that peer sent. Any error other than ErrIncomplete refuses the connection.
func (a *Acceptor) Inspect(peer netip.AddrPort, first []byte) (Preface, error) {
	p := Preface{Client: peer}
	var err error
	if p.HeaderLen, err = proxyHeaderLen(first); err != nil {
		return p, err
	}
	if len(first) <= p.HeaderLen {
		return p, ErrIncomplete
	}
	if p.HeaderLen > 0 {
		if p.Client, err = a.proxiedClient(peer, first[:p.HeaderLen]); err != nil {
			return p, err
		}
	}
	p.TLS = first[p.HeaderLen] == tlsHandshakeRecord
	target := a
	if !p.TLS {
		if target = a.identify(first[p.HeaderLen:]); target == nil {
			return p, ErrIncomplete
		}
	}
	p.Foreign = target != a
	switch {
	case p.TLS && a.Mode != Permissive && a.Mode != Enforcing:
		return p, errors.New("the client uses TLS and tls.server.mode is disabled")
	case !p.TLS && target.Mode == Enforcing:
		return p, errors.New("the client does not use TLS and tls.server.mode is enforcing")
	}
	return p, nil
}

// Upgrade returns the application's view of raw, from which first has been read. It completes the TLS handshake if
// the preface announced one. The caller closes raw after any error but ErrForwarded.
func (a *Acceptor) Upgrade(ctx context.Context, raw net.Conn, p Preface, first []byte) (c net.Conn, err error) {
	client := net.TCPAddrFromAddrPort(p.Client)
	c = &replayConn{Conn: Direct(raw), unread: first[p.HeaderLen:], client: client}
	var target *Acceptor
	if !p.TLS {
		target = a.identify(first[p.HeaderLen:])
	} else if c, target, err = a.handshake(ctx, c); err != nil {
		return nil, err
	}
	if p.HeaderLen > 0 && target != a && !target.trusts(AddrPort(raw.RemoteAddr())) {
		return nil, errUntrustedProxy
	}
	if p.HeaderLen > 0 && target.trustsLoopback && client.IP.IsLoopback() {
		client.IP = net.IPv4zero // no client of a proxy is local, whatever the header says
	}
	if target != a {
		return nil, target.forward(raw, c)
	}
	return c, nil
}

// handshake returns the secured connection and the acceptor of its protocol.
func (a *Acceptor) handshake(ctx context.Context, plain net.Conn) (net.Conn, *Acceptor, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	secured, err := handshakeSlots().secure(ctx, plain, cmp.Or(a.portTLS, a.TLS))
	if err != nil {
		return nil, nil, fmt.Errorf("TLS handshake: %w", err)
	}
	return a.identifySecured(secured)
}

// readPreface reads from raw until Inspect decides. It returns io.EOF for a peer that leaves or stays silent, such
// as a load balancer's health check.
func (a *Acceptor) readPreface(raw net.Conn, peer netip.AddrPort) (Preface, []byte, error) {
	if err := raw.SetReadDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return Preface{Client: peer}, nil, err
	}
	var first bytes.Buffer
	chunk := make([]byte, 512)
	for {
		n, readErr := raw.Read(chunk)
		first.Write(chunk[:n])
		p, err := a.Inspect(peer, first.Bytes())
		switch {
		case !errors.Is(err, ErrIncomplete):
			return p, first.Bytes(), errors.Join(err, raw.SetReadDeadline(time.Time{}))
		case readErr != nil:
			return p, nil, io.EOF
		}
	}
}

// LogRefusal logs why a connection was refused. Clients reconnect in a loop, so it warns once a minute per address.
func (a *Acceptor) LogRefusal(client netip.AddrPort, reason error) {
	level := logrus.DebugLevel
	a.mu.Lock()
	if time.Since(a.logged[client.Addr()]) >= time.Minute {
		if a.logged == nil || len(a.logged) >= maxLoggedClients {
			a.logged = make(map[netip.Addr]time.Time)
		}
		a.logged[client.Addr()], level = time.Now(), logrus.WarnLevel
	}
	a.mu.Unlock()
	a.Log.WithError(reason).WithField("remote", client.String()).Log(level, "connection rejected")
}

// replayConn returns the bytes that Inspect consumed before it reads from the socket.
type replayConn struct {
	net.Conn
	unread []byte
	client net.Addr
}

func (c *replayConn) RemoteAddr() net.Addr { return c.client }

func (c *replayConn) Read(b []byte) (int, error) {
	if len(c.unread) == 0 {
		c.unread = nil
		return c.Conn.Read(b)
	}
	n := copy(b, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// CloseWrite lets net/http deliver an early answer before it closes a connection with an unread request body.
func (c *replayConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}
