package backend

import (
	"context"
	"fmt"
	"net/netip"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/internal/base/conns"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

// Peer is the gRPC side of a Client.
type Peer interface {
	// Addresses returns both ends of the client's latest connection.
	Addresses() (remote, local netip.AddrPort)
	// Disconnect closes that connection.
	Disconnect()
	// Notify passes on a broker's oneway request. It must not block.
	Notify(from Broker, request *remoting.Command) error
	// Ask passes on a broker's request and returns the body of the response.
	Ask(ctx context.Context, request *remoting.Command) ([]byte, error)
}

// Client is a gRPC client from the brokers' view. Brokers identify clients by connection, so each Client has a separate
// connection to every broker where the Client registers.
type Client struct {
	id       string
	language remoting.Language
	peer     Peer
	cluster  *Cluster
	connID   uint64
	links    conns.Pool
	closed   atomic.Bool
}

// NewClient returns a Client that the caller must close.
func (c *Cluster) NewClient(id string, language remoting.Language, peer Peer) *Client {
	return &Client{id: id, language: language, peer: peer, cluster: c, connID: nextConnID()}
}

// Close removes the client from the tables of all brokers and ends its polls at remote ones.
func (c *Client) Close() {
	c.closed.Store(true)
	c.links.Close()
	if local := c.cluster.local; local != nil {
		local.ConnClosed(&localConn{client: c, id: c.connID})
	}
}

// EndPolls ends the client's polls at remote brokers for good.
func (c *Client) EndPolls() { c.links.Close() }

// DropPolls ends the client's current polls at remote brokers.
func (c *Client) DropPolls() { c.links.Retain(nil) }

// Link returns the client's connection to a broker, or nil for the broker in this process. After a restart or a
// failover the connection is another one.
func (c *Client) Link(ctx context.Context, broker Broker) (*client.Conn, error) {
	b, isRemote := broker.(*remote)
	if !isRemote {
		b = c.cluster.local.elsewhere()
	}
	if b == nil {
		return nil, nil
	}
	conn, err := b.link(ctx, b.term.Load().addr, c)
	if err != nil {
		c.cluster.doubtRoutes()
		return nil, fmt.Errorf("broker %s: %w", b.name, err)
	}
	return conn, nil
}

// answer serves a broker's request that needs a response.
func (c *Client) answer(ctx context.Context, request *remoting.Command) *remoting.Command {
	body, err := c.peer.Ask(ctx, request)
	if err != nil {
		return &remoting.Command{Code: remoting.SystemError, Remark: err.Error()}
	}
	return &remoting.Command{Body: body}
}
