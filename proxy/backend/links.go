package backend

import (
	"context"
	"fmt"
	"sync"

	"github.com/wheelmq/wheelmq/internal/calllimit"
	"github.com/wheelmq/wheelmq/remoting/client"
)

// links holds one remoting connection per address and replaces those that fail.
type links struct {
	mu     sync.Mutex // guards what follows
	byAddr map[string]*link
	closed bool
}

// link is a connection, or the attempt to make one.
type link struct {
	dialed chan struct{}
	conn   *client.Conn // set under links.mu before dialed closes
	err    error
}

// get returns the connection to addr. Concurrent callers share one attempt.
func (l *links) get(ctx context.Context, addr string, dial DialFunc) (*client.Conn, error) {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return nil, client.ErrClosed
	}
	k := l.byAddr[addr]
	first := k == nil || k.err != nil || (k.conn != nil && k.conn.Err() != nil)
	if first {
		if l.byAddr == nil {
			l.byAddr = make(map[string]*link)
		}
		k = &link{dialed: make(chan struct{})}
		l.byAddr[addr] = k
	}
	l.mu.Unlock()
	if first {
		l.dial(ctx, k, addr, dial)
	}
	select {
	case <-k.dialed:
		return k.conn, k.err
	case <-ctx.Done():
		return nil, fmt.Errorf("connect to %s: %w", addr, ctx.Err())
	}
}

func (l *links) dial(ctx context.Context, k *link, addr string, dial DialFunc) {
	defer close(k.dialed)
	ctx, cancel := calllimit.Context(ctx, callTimeout)
	defer cancel()
	conn, err := dial(ctx, addr)
	l.mu.Lock()
	defer l.mu.Unlock()
	k.conn, k.err = conn, err
	if err == nil && l.closed {
		_ = conn.Close() // calls on it report ErrClosed
	}
}

func (l *links) close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.drop()
}

// drop closes the current connections.
func (l *links) drop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range l.byAddr {
		if k.conn != nil {
			_ = k.conn.Close() // calls on it report ErrClosed
		}
	}
}
