package peers

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

// maxTimeouts is the number of calls that a connection may leave unanswered before its first answer.
const maxTimeouts = 3

// A connection closes itself if it never answers. A server that stops while its process lives on can accept a
// connection that it neither serves nor closes, and its successor on the port would never be reached.
type connection struct {
	*client.Conn
	answered atomic.Bool
	timeouts atomic.Int32
}

func (c *connection) exchange(ctx context.Context, code int32, ext *remoting.ExtWriter, body []byte) (*remoting.Command, error) {
	reply, err := c.Exchange(ctx, code, ext, body)
	if err == nil {
		c.answered.Store(true)
	}
	if !errors.Is(err, context.DeadlineExceeded) || c.answered.Load() {
		return reply, err
	}
	c.timeouts.Add(1)
	if c.timeouts.Load() >= maxTimeouts {
		err = errors.Join(err, c.Close())
	}
	return nil, err
}
