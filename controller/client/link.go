package client

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
	wire "github.com/wheelmq/wheelmq/remoting/client"
)

const (
	probeInterval  = time.Second
	searchInterval = 50 * time.Millisecond // between probes while a request waits for a leader
	probeTimeout   = 3 * time.Second
)

// A link is the connection to one controller.
type link struct {
	addr    string
	conn    atomic.Pointer[wire.Conn] // the latest, open or not
	ask     tasks.Signal
	problem error // why it is not the leader
}

// watch keeps a link connected and asks its controller who leads.
func (c *Client) watch(l *link) {
	for {
		meta, err := c.probe(l.conn.Load(), probeTimeout)
		if err != nil {
			meta, err = c.connect(l)
		}
		c.heard(l, meta, err)
		if !tasks.PauseOr(c.ctx, probeInterval, l.ask) {
			return
		}
	}
}

func (c *Client) probe(conn *wire.Conn, timeout time.Duration) (meta remoting.ControllerMetadata, err error) {
	if conn == nil {
		return meta, wire.ErrClosed
	}
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	defer cancel()
	reply, err := conn.Call(ctx, remoting.ControllerGetMetadataInfo, rpc.Ext(nil), nil)
	if err == nil {
		err = remoting.DecodeHeader(&reply.Ext, &meta)
	}
	return meta, err
}

// connect replaces a link's connection. The old one stays if it recovers first: the controller was only slow.
func (c *Client) connect(l *link) (remoting.ControllerMetadata, error) {
	ctx, cancel := context.WithTimeout(c.ctx, probeTimeout)
	defer cancel()
	conn, err := c.opts.Dialer.Dial(ctx, l.addr)
	if err != nil {
		return remoting.ControllerMetadata{}, err
	}
	meta, err := c.probe(conn, probeTimeout)
	old := l.conn.Load()
	if err != nil || c.answers(old) {
		_ = conn.Close()
		return meta, err
	}
	c.beat(conn)
	l.conn.Store(conn)
	c.wg.Go(func() { c.keepAlive(l, conn) })
	if old != nil {
		_ = old.Close()
	}
	return meta, nil
}

func (c *Client) answers(conn *wire.Conn) bool {
	_, err := c.probe(conn, probeInterval/2)
	return err == nil
}

// keepAlive sends heartbeats until the connection or the Client ends.
func (c *Client) keepAlive(l *link, conn *wire.Conn) {
	defer conn.Close()
	defer context.AfterFunc(c.ctx, func() { _ = conn.Close() })()
	tick := time.NewTicker(c.opts.HeartbeatInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			c.beat(conn)
		case <-conn.Done():
			if c.opts.OnClosed != nil && c.ctx.Err() == nil {
				c.opts.OnClosed(l.addr)
			}
			l.ask.Wake()
			return
		}
	}
}

// beat sends one heartbeat. A failed write closes the connection, which keepAlive reports.
func (c *Client) beat(conn *wire.Conn) {
	c.notify(conn, remoting.BrokerHeartbeat, c.opts.Heartbeat)
	c.notify(conn, remoting.ControllerApply, c.opts.Application)
}

func (c *Client) notify(conn *wire.Conn, code int32, next func() (remoting.ControllerHeartbeatRequest, bool)) {
	if next == nil {
		return
	}
	if h, ok := next(); ok {
		ctx, cancel := context.WithTimeout(c.ctx, probeTimeout)
		defer cancel()
		_ = conn.Notify(ctx, code, rpc.Ext(&h), nil)
	}
}
