package conns

import (
	"context"
	"sync"

	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

// A Link lets requests be written to one server in the order in which they were queued. Only the holder of the turn may
// call Connect and Disconnect.
type Link struct {
	Dialer client.Dialer
	Opened func(*client.Conn) // may be nil

	mu   sync.Mutex
	last chan struct{} // closed when the latest turn has ended; nil before the first

	conn *client.Conn
	addr string
}

// Queue takes the next turn. The caller waits for the turn and ends it. All callers must wait with the same context, so
// that nobody gets a turn after a wait has failed.
func (l *Link) Queue() (wait func(context.Context) error, end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	previous, ended := l.last, make(chan struct{})
	l.last = ended
	wait = func(ctx context.Context) error {
		if previous == nil {
			return ctx.Err()
		}
		select {
		case <-previous:
		case <-ctx.Done():
		}
		return ctx.Err()
	}
	return wait, sync.OnceFunc(func() { close(ended) })
}

// Connect returns the connection to addr, which replaces one to another address.
func (l *Link) Connect(ctx context.Context, addr string) (_ *client.Conn, err error) {
	if l.conn != nil && l.conn.Err() == nil && l.addr == addr {
		return l.conn, nil
	}
	l.Disconnect()
	l.addr = addr
	if l.conn, err = l.Dialer.Dial(ctx, addr); err == nil && l.Opened != nil {
		l.Opened(l.conn)
	}
	return l.conn, err
}

// Disconnect closes the connection.
func (l *Link) Disconnect() {
	if l.conn != nil {
		_ = l.conn.Close() // its requests report the loss
		l.conn = nil
	}
}

// UnansweredCode returns the response code for a forwarded request that got no answer.
func UnansweredCode(request *remoting.Command) int32 {
	if request.Code == remoting.ConsumerSendMsgBack {
		return remoting.ServiceNotAvailable // see Exchange.Refuse
	}
	return remoting.SystemError // the outcome is unknown
}
