package transport

import (
	"context"
	"crypto/tls"
	"net"
	"os"
	"runtime"
	"sync"
)

// slots is a semaphore for the computations of TLS handshakes. Without it, thousands of reconnecting clients are all runnable
// at once, and every other goroutine waits behind them in the scheduler.
type slots chan struct{}

// handshakeSlots serves all ports, because they share the processors. A third of them leaves one of two cores free even
// though the server adds two spare processors.
var handshakeSlots = sync.OnceValue(func() slots { return make(slots, max(1, runtime.GOMAXPROCS(0)/3)) })

// secure performs the server's side of a handshake.
func (s slots) secure(ctx context.Context, plain net.Conn, config *tls.Config) (*tls.Conn, error) {
	c := &slottedConn{Conn: plain, slots: s, expired: ctx.Done()}
	defer func() {
		c.release()
		c.slots = nil
	}()
	secured := tls.Server(c, config)
	return secured, secured.HandshakeContext(ctx)
}

// slottedConn holds a slot from the end of a read until the next read or write. A slow client therefore never holds one.
type slottedConn struct {
	net.Conn
	slots   slots // nil after the handshake
	expired <-chan struct{}
	held    bool
}

func (c *slottedConn) Read(b []byte) (int, error) {
	c.release()
	n, err := c.Conn.Read(b)
	if c.slots == nil || err != nil {
		return n, err
	}
	select {
	case c.slots <- struct{}{}:
		c.held = true
		return n, nil
	case <-c.expired:
		return 0, os.ErrDeadlineExceeded
	}
}

func (c *slottedConn) Write(b []byte) (int, error) {
	c.release()
	return c.Conn.Write(b)
}

func (c *slottedConn) release() {
	if c.held {
		c.held = false
		<-c.slots
	}
}
