// Package forward passes producers' requests from a slave to its master. Producers keep sending to a former master
// until they next fetch the route, by default for up to 30 seconds.
//
// Requests travel unchanged and in order over one connection. They keep their clients' signatures, so the slave lends
// them no permission. The answer is the master's, and the slave stores nothing.
package forward

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

const (
	timeout = 3 * time.Second // the clients' default
	// maxBytes bounds the requests in flight. Each counts as at least minBytes.
	maxBytes = 64 << 20
	minBytes = 8 << 10
	// flagForwarded stops a request between two slaves that take each other for the master. RocketMQ ignores the bit,
	// and no signature covers it.
	flagForwarded int32 = 1 << 8
)

// Forwards reports whether requests of a code can be forwarded.
func Forwards(code int32) bool {
	switch code {
	case remoting.SendMessage, remoting.SendMessageV2, remoting.SendBatchMessage, remoting.EndTransaction, remoting.RecallMessage:
		return true
	}
	return false
}

// A Forwarder runs goroutines only for requests in flight. It is safe for concurrent use.
type Forwarder struct {
	dialer   client.Dialer
	inFlight atomic.Int64 // bytes
	wg       sync.WaitGroup
	ctx      context.Context
	cancel   context.CancelFunc

	mu   sync.Mutex
	turn chan struct{} // closed when the latest request has been written

	// These belong to the request whose turn it is.
	conn   *client.Conn
	master string
}

// New returns a Forwarder. It takes only the TLS settings from dialer.
func New(dialer client.Dialer) *Forwarder {
	f := &Forwarder{dialer: client.Dialer{TLS: dialer.TLS}, turn: make(chan struct{})}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	close(f.turn)
	return f
}

// Close fails the requests in flight.
func (f *Forwarder) Close() {
	f.mu.Lock()
	f.cancel()
	f.mu.Unlock()
	f.wg.Wait()
	f.disconnect()
}

// Forward defers the exchange and answers it with the master's response. It does not block. If it returns false, the
// caller must refuse the request.
func (f *Forwarder) Forward(ex *remoting.Exchange, master string) bool {
	if master == "" || ex.Req.Flag&flagForwarded != 0 {
		return false
	}
	frame, request := remoting.AppendCommand(nil, &ex.Req), new(remoting.Command)
	size := int64(max(len(frame), minBytes))
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ctx.Err() != nil || f.inFlight.Load()+size > maxBytes || remoting.Decode(frame, request) != nil {
		return false
	}
	f.inFlight.Add(size)
	request.Flag = flagForwarded // also a oneway request gets an answer, which frees its bytes
	pending, previous, written := ex.Defer(), f.turn, make(chan struct{})
	f.turn = written
	f.wg.Go(func() {
		defer f.inFlight.Add(-size)
		if response, err := f.call(master, request, previous, written); err == nil {
			pending.Reply.CopyFrom(response)
		} else {
			pending.Reply.Fail(remoting.Errorf(remoting.SystemError, "this slave got no answer from its master %s: %v", master, err))
		}
		pending.Send()
	})
	return true
}

func (f *Forwarder) call(master string, request *remoting.Command, previous, written chan struct{}) (*remoting.Command, error) {
	ctx, cancel := context.WithTimeout(f.ctx, timeout)
	defer cancel()
	<-previous
	if err := f.connect(ctx, master); err != nil {
		close(written)
		return nil, err
	}
	return f.conn.Forward(ctx, request, func() { close(written) })
}

func (f *Forwarder) connect(ctx context.Context, master string) (err error) {
	if ctx.Err() != nil || f.conn != nil && f.conn.Err() == nil && f.master == master {
		return ctx.Err()
	}
	f.disconnect()
	f.master = master
	f.conn, err = f.dialer.Dial(ctx, master)
	return err
}

func (f *Forwarder) disconnect() {
	if f.conn != nil {
		_ = f.conn.Close() // its requests report the loss
	}
}
