// Package relay (internal to WheelMQ) gives a broker group one address that always leads to its master.
//
// Clients fetch routes every 30 seconds, and nothing that a server sends makes them fetch sooner. They do reconnect
// immediately. A relay therefore copies bytes between each client and the master, and closes the connections when the master
// changes. It does not inspect the traffic, so TLS, signatures and the order of requests are untouched. A PROXY header tells
// the master who the client is.
package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pires/go-proxyproto"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/descriptors"
	"github.com/wheelmq/wheelmq/internal/base/socket"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

const (
	pollInterval = 20 * time.Millisecond
	// holdTime is how long a new connection waits for a master. It is below the clients' send timeout, so that no
	// request arrives after its sender has given up.
	holdTime = 2 * time.Second
	// vacancyTime is how long routes name the relay of a group without a master. Later, consumers should find its slaves.
	vacancyTime = 10 * time.Second
	silenceTime = 2 * time.Minute // before a client's first byte, and after its last
)

// Tests raise these limits.
var (
	// answerTime is how long a stopping relay passes on replies. It is short, because the relay drops requests meanwhile.
	answerTime = 100 * time.Millisecond
	closeTime  = time.Second // for a client to read its last replies and close
)

// A masterTerm is the time of one master. Its context ends when another registers.
type masterTerm struct {
	addr string
	ctx  context.Context
	end  context.CancelFunc
}

// Relay serves one group on one port.
type Relay struct {
	listener net.Listener
	master   func() string
	log      logrus.FieldLogger

	term    atomic.Pointer[masterTerm]
	vacant  atomic.Bool
	problem tasks.Failure // of the latest connection

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// Listen starts a Relay. master returns the master's address, or "".
func Listen(addr string, master func() string, log logrus.FieldLogger) (*Relay, error) {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("relay: %w", err)
	}
	r := &Relay{listener: listener, master: master, log: log}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.vacant.Store(true)
	r.wg.Go(r.follow)
	r.wg.Go(r.accept)
	return r, nil
}

// Close closes the port, passes on the last replies and closes all connections.
func (r *Relay) Close() error {
	r.cancel()
	defer r.wg.Wait()
	return r.listener.Close()
}

// Usable reports whether the group has a master or has just lost it.
func (r *Relay) Usable() bool { return r.master() != "" || !r.vacant.Load() }

// Health reports why the latest client did not reach the master.
func (r *Relay) Health() health.Result {
	if err := r.problem.Err(); err != nil {
		return health.Result{State: health.Degraded, Reason: err.Error()}
	}
	return health.Result{State: health.Up}
}

func (r *Relay) fail(err error) {
	if r.ctx.Err() == nil && r.problem.Note(err) {
		r.log.WithError(err).Warn("the relay cannot serve a client")
	}
}

func (r *Relay) pause() bool { return tasks.Pause(r.ctx, pollInterval) }

// follow tracks the master. A lost registration alone ends no connection: the master may still serve.
func (r *Relay) follow() {
	for seen := (time.Time{}); r.pause(); r.vacant.Store(time.Since(seen) > vacancyTime) {
		addr, old := r.master(), r.term.Load()
		if addr == "" {
			continue
		}
		if seen = time.Now(); old != nil && old.addr == addr {
			continue
		}
		next := &masterTerm{addr: addr}
		next.ctx, next.end = context.WithCancel(r.ctx)
		r.term.Store(next)
		r.problem.Note(nil)
		if old != nil {
			old.end()
		}
		r.log.WithField("master", addr).Info("the relay switched to a new master")
	}
}

func (r *Relay) accept() {
	for {
		conn, err := r.listener.Accept()
		if err != nil {
			r.fail(err)
			if !r.pause() {
				return
			}
			continue
		}
		if err := descriptors.AdmitConn(conn, false); err != nil {
			r.fail(errors.Join(err, conn.Close()))
			continue
		}
		r.wg.Go(func() { r.serve(conn) })
	}
}

func (r *Relay) serve(client net.Conn) {
	defer client.Close()
	keepOpen := context.AfterFunc(r.ctx, func() { _ = client.Close() })
	defer keepOpen()
	// Only remoting and TLS pass. That also stops a relay that is led to itself, at its own PROXY header.
	const remotingStart, tlsStart = 0x00, 0x16
	first := make([]byte, 1)
	_ = client.SetReadDeadline(time.Now().Add(silenceTime)) // a closed socket fails the read too
	if _, err := client.Read(first); err != nil || (first[0] != remotingStart && first[0] != tlsStart) {
		return
	}
	_ = client.SetReadDeadline(time.Time{})
	master, t, err := r.dial()
	if err != nil {
		r.fail(err)
		return
	}
	defer master.Close()
	if err := introduce(master, client, first); err != nil {
		r.fail(err)
		return
	}
	keepOpen()
	r.pass(client.(*net.TCPConn), master.(*net.TCPConn), t)
}

// pass copies both ways until one side closes or the term ends. Like a broker that stops, the relay lets the client
// close first: after a reset, the Go client drops the replies that it has not read.
func (r *Relay) pass(client, master *net.TCPConn, t *masterTerm) {
	var copies sync.WaitGroup // either end sees their errors as a closed connection
	defer copies.Wait()
	var left atomic.Bool
	copies.Go(func() {
		if _, err := io.Copy(master, client); !errors.Is(err, os.ErrDeadlineExceeded) {
			left.Store(true)
			_ = master.CloseWrite() // the master still reads the last oneway requests
			_ = master.SetReadDeadline(time.Now().Add(silenceTime))
		}
		_, _ = io.Copy(io.Discard, client)
	})
	repliesEnded := make(chan struct{})
	copies.Go(func() {
		defer close(repliesEnded)
		if n, _ := io.CopyN(client, master, 1); n > 0 {
			r.problem.Note(nil)
			_, _ = io.Copy(client, master)
		} else if !left.Load() && t.ctx.Err() == nil {
			r.fail(fmt.Errorf("%s closed a connection without a response: under access control its trustedProxies must list this host", t.addr))
		}
		_ = client.CloseWrite()
	})
	select {
	case <-repliesEnded:
	case <-t.ctx.Done():
	}
	if r.ctx.Err() != nil { // the master goes on, and answers the requests that have passed
		_ = master.SetWriteDeadline(time.Now())
		tasks.PauseOr(context.Background(), answerTime, repliesEnded)
	} else if t.ctx.Err() != nil {
		socket.DiscardUnsent(master) // the former master may be cut off, and the clients go on with the next one
	}
	_ = master.Close()
	_ = client.SetDeadline(time.Now().Add(closeTime))
}

// dial connects to the master, and waits for the next one if it is dead.
func (r *Relay) dial() (conn net.Conn, t *masterTerm, err error) {
	dialer := net.Dialer{Deadline: time.Now().Add(holdTime)}
	for err = errors.New("no master is registered"); ; {
		if t = r.term.Load(); t != nil {
			conn, err = dialer.DialContext(t.ctx, "tcp", t.addr)
		}
		if err == nil || !r.pause() || time.Now().After(dialer.Deadline) {
			return conn, t, err
		}
	}
}

// introduce sends the PROXY header and the client's first bytes.
func introduce(master, client net.Conn, first []byte) error {
	from, to := client.RemoteAddr(), client.LocalAddr()
	// A client on the relay's machine is not local to a master elsewhere.
	if isLoopback(from) && !isLoopback(master.LocalAddr()) {
		from, to = master.LocalAddr(), master.RemoteAddr()
	}
	header, err := proxyproto.HeaderProxyFromAddrs(2, from, to).Format()
	if err == nil {
		_, err = master.Write(append(header, first...))
	}
	return err
}

func isLoopback(addr net.Addr) bool { return addr.(*net.TCPAddr).IP.IsLoopback() }
