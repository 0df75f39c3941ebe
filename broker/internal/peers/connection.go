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

// A connection closes itself if the server never answers. A stopped server in a living process can accept a connection
// and neither serve nor close it. The next server on that port would then never be reached.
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
