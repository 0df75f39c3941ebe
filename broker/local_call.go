package broker

import (
	"context"
	"fmt"
	"net/netip"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/broker/internal/cluster/placement"
	"github.com/wheelmq/wheelmq/remoting"
)

// Call serves an in-process request like a client's, but skips Options.Before and so the fault rules.
func (b *Broker) Call(ctx context.Context, code int32, ext *remoting.ExtWriter, body []byte) (*remoting.Command, error) {
	conn, err := serveLocally(b.localRouter, remoting.AppendRequest(nil, code, 1, 0, ext, body), ownAddress)
	var reply *remoting.Command
	if err == nil {
		reply, err = conn.await(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("broker: local call, code %d: %w", code, err)
	}
	return reply, nil
}

var ownAddress = netip.MustParseAddrPort("127.0.0.1:0")

// serveLocally runs the handler of a request, and returns the connection that gets the reply, also of a oneway request.
func serveLocally(router *remoting.Router, frame []byte, from netip.AddrPort) (*localConn, error) {
	conn := &localConn{from: from, answer: make(chan []byte, 1)}
	var ex remoting.Exchange
	ex.Begin(conn)
	if err := remoting.Decode(frame, &ex.Req); err != nil {
		return nil, err
	}
	ex.Req.Flag &= placement.FlagPart
	router.Serve(&ex)
	if !ex.Deferred() {
		conn.answerNow(&ex.Reply)
	}
	return conn, nil
}

func (c *localConn) await(ctx context.Context) (*remoting.Command, error) {
	select {
	case frame := <-c.answer:
		reply := new(remoting.Command)
		if err := remoting.Decode(frame, reply); err != nil {
			return nil, err
		}
		return reply, nil
	case <-ctx.Done():
		c.dead.Store(true)
		return nil, ctx.Err()
	}
}

// localConn is the connection of one request in this process.
type localConn struct {
	from     netip.AddrPort
	answer   chan []byte
	dead     atomic.Bool
	appended atomic.Bool
}

// Appended implements the hook of placement.NoteAppended.
func (c *localConn) Appended() { c.appended.Store(true) }

// ID implements remoting.Conn.
func (c *localConn) ID() uint64                 { return remoting.LocalConnID }
func (c *localConn) RemoteAddr() netip.AddrPort { return c.from }
func (c *localConn) LocalAddr() netip.AddrPort  { return ownAddress }
func (c *localConn) Close(string)               { c.dead.Store(true) }
func (c *localConn) Closed() bool               { return c.dead.Load() }

// Send implements remoting.Conn.
func (c *localConn) Send(frame []byte) error {
	c.answer <- frame
	return nil
}

// SendParts implements remoting.Conn.
func (c *localConn) SendParts(head []byte, parts [][]byte, release func()) error {
	for _, part := range parts {
		head = append(head, part...)
	}
	if release != nil {
		release()
	}
	return c.Send(head)
}

func (c *localConn) answerNow(r *remoting.Reply) {
	// SendParts cannot fail.
	_ = c.SendParts(remoting.AppendReplyHead(nil, 1, r), r.Parts, r.Release)
}
