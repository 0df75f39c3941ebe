package admin

import (
	"context"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/conns"
	"github.com/wheelmq/wheelmq/internal/base/handover"
	"github.com/wheelmq/wheelmq/remoting"
)

// A sharedPort is a name server's port on which a broker answers too. Commands use it if the broker's advertised address
// fails, as that of a published port does inside the container.
type sharedPort struct {
	addr   string
	always bool        // the advertised address is a loopback address, which may be another server's on this host
	needed atomic.Bool // the advertised address has failed
}

// noteSharedPort remembers the broker that a name server's response names. Another host's name server counts only for
// a loopback address: it may be one of several behind a load balancer, where a new connection can reach another broker.
func (c *Client) noteSharedPort(nameServer string, response *remoting.Command) {
	broker := handover.SharedBrokerOf(response)
	if loopback := config.IsLoopbackAddress(broker.Advertised); loopback || broker.SameHost {
		c.sharedPorts.LoadOrStore(broker.Advertised, &sharedPort{addr: nameServer, always: loopback})
	}
}

// connect returns the connection to a server.
func (c *Client) connect(ctx context.Context, addr string) (conn *conns.Conn, err error) {
	get := func(addr string) (*conns.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
		defer cancel()
		return c.pool.Get(ctx, addr, c.opts.Dialer.Dial)
	}
	known, ok := c.sharedPorts.Load(addr)
	if !ok {
		return get(addr)
	}
	shared := known.(*sharedPort)
	if !shared.always && !shared.needed.Load() {
		if conn, err = get(addr); err == nil || shared.addr == addr {
			return conn, err
		}
	}
	conn, err = get(shared.addr)
	shared.needed.Store(err == nil)
	return conn, err
}
