package backend

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/remoting"
)

var connIDs atomic.Uint64

// nextConnID returns an ID above those of sockets, which count from 1.
func nextConnID() uint64 { return 1<<62 + connIDs.Add(1) }

// ownAddress is where the proxy's own requests come from.
var ownAddress = netip.MustParseAddrPort("127.0.0.1:0")

// frame is a response whose parts stay valid until release, which may be nil.
type frame struct {
	head    []byte
	parts   [][]byte
	release func()
}

func (f frame) discard() {
	if f.release != nil {
		f.release()
	}
}

// localConn is the remoting.Conn of one request in this process.
type localConn struct {
	broker    *Local
	client    *Client // nil for the proxy itself
	id        uint64
	awaited   atomic.Int64
	cancelled atomic.Bool

	mu        sync.Mutex // guards what follows
	abandoned bool
	response  chan frame
}

func (c *localConn) ID() uint64 { return c.id }

// Trusted reports that the proxy has already authorized the request.
func (c *localConn) Trusted() bool { return true }

// RepliesWhenClosed asks for the response of a cancelled poll, whose messages have to go back.
func (c *localConn) RepliesWhenClosed() {}

// Await counts deferred responses.
func (c *localConn) Await(more int64) { c.awaited.Add(more) }

// GRPCClientID returns the client's x-mq-client-id.
func (c *localConn) GRPCClientID() string {
	if c.client == nil {
		return ""
	}
	return c.client.id
}

func (c *localConn) addresses() (remote, local netip.AddrPort) {
	if c.client == nil {
		return ownAddress, ownAddress
	}
	return c.client.peer.Addresses()
}

func (c *localConn) RemoteAddr() netip.AddrPort {
	remote, _ := c.addresses()
	return remote
}

func (c *localConn) LocalAddr() netip.AddrPort {
	_, local := c.addresses()
	return local
}

func (c *localConn) Closed() bool {
	return c.cancelled.Load() || (c.client != nil && c.client.closed.Load())
}

func (c *localConn) Close(string) {
	if c.client != nil {
		c.client.peer.Disconnect()
	}
}

// Send takes the response, or a oneway request to the client.
func (c *localConn) Send(whole []byte) error {
	var cmd remoting.Command
	if err := remoting.Decode(whole, &cmd); err != nil {
		return err
	}
	if cmd.IsResponse() {
		return c.SendParts(whole, nil, nil)
	}
	return c.client.peer.Notify(c.broker, &cmd)
}

// SendParts takes the response.
func (c *localConn) SendParts(head []byte, parts [][]byte, release func()) error {
	response := c.deferred()
	c.mu.Lock()
	defer c.mu.Unlock()
	if f := (frame{head, parts, release}); c.abandoned {
		f.discard()
	} else {
		response <- f
	}
	return nil
}

// deferred returns the channel for the response. Most requests are answered at once and need none.
func (c *localConn) deferred() chan frame {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.response == nil {
		c.response = make(chan frame, 1)
	}
	return c.response
}

// abandon discards a response that nobody waits for any more.
func (c *localConn) abandon() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.abandoned = true
	if len(c.response) > 0 {
		(<-c.response).discard()
	}
}

// Call serves a request of the broker to the client.
func (c *localConn) Call(ctx context.Context, code int32, ext *remoting.ExtWriter, body []byte) (*remoting.Command, error) {
	var request remoting.Command
	if err := remoting.Decode(remoting.AppendRequest(nil, code, 0, 0, ext, body), &request); err != nil {
		return nil, err
	}
	return c.client.answer(ctx, &request), nil
}
