package remotingport

import (
	"context"
	"sync"
	"time"

	"github.com/wheelmq/wheelmq/internal/calllimit"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

// A link writes requests to one server in the order in which they were queued. It reconnects when needed.
type link struct {
	dialer client.Dialer
	opened func(*client.Conn) // may be nil

	mu   sync.Mutex
	last chan struct{} // closed when the latest turn has ended; nil before the first

	// These belong to the holder of the turn.
	conn *client.Conn
	addr string
}

// queue takes the next turn. The caller waits for it, and must end it unless the port closes.
func (l *link) queue() (wait func(context.Context) error, end func()) {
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

// prepare queues a request for addr. The call returns no response for a oneway request. port is the port's context;
// the timeouts begin now, so that requests do not wait for a dead server one after another.
func (l *link) prepare(port context.Context, addr string, request *remoting.Command, timeout time.Duration) call {
	wait, end := l.queue()
	ctx, cancel := calllimit.Context(port, timeout)
	dialing, stopDialing := calllimit.Context(ctx, shortTimeout)
	return func() (*remoting.Command, error) {
		defer end()
		defer cancel()
		defer stopDialing()
		if wait(port) != nil {
			return nil, errStopping
		}
		if err := l.connect(dialing, addr); err != nil {
			return nil, remoting.Errorf(remoting.ServiceNotAvailable, "the proxy cannot reach %s: %v", addr, err)
		}
		conn, sent := l.conn, *request // Forward changes the opaque
		response, err := conn.Forward(ctx, &sent, func() {
			end()
			if sent.IsOneway() {
				cancel()
			}
		})
		if err == nil || sent.IsOneway() {
			return response, nil
		}
		code := remoting.SystemError // the outcome is unknown
		if sent.Code == remoting.ConsumerSendMsgBack {
			code = remoting.ServiceNotAvailable // see Exchange.Refuse
		}
		return nil, remoting.Errorf(code, "the proxy got no answer from %s: %v", addr, err)
	}
}

func (l *link) connect(ctx context.Context, addr string) (err error) {
	if l.conn != nil && l.conn.Err() == nil && l.addr == addr {
		return nil
	}
	l.disconnect()
	l.addr = addr
	if l.conn, err = l.dialer.Dial(ctx, addr); err == nil && l.opened != nil {
		l.opened(l.conn)
	}
	return err
}

func (l *link) disconnect() {
	if l.conn != nil {
		_ = l.conn.Close() // its requests report the loss
		l.conn = nil
	}
}
