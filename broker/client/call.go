package client

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
)

// maxCalls bounds the concurrent calls to clients.
const maxCalls = 10_000

// Errors of Registry.Ask. The error of a call itself wraps the server's error or context.DeadlineExceeded.
var (
	ErrManyCalls = errors.New("too many concurrent calls to clients")
	ErrStopping  = errors.New("the broker is stopping")
)

// caller is a connection that can send requests to its client.
type caller interface {
	Call(ctx context.Context, code int32, ext *remoting.ExtWriter, body []byte) (*remoting.Command, error)
}

// Question is a request from the broker to a client.
type Question struct {
	Code   int32
	Ext    remoting.ExtWriter
	Body   []byte        // must not change during the call
	Within time.Duration // timeout in real time; 0 means 10 s
}

// defaultWithin is the timeout of RocketMQ 5.5.0.
const defaultWithin = 10 * time.Second

// Call sends a request to a client and returns the response, which the caller may keep. It blocks until then, or
// until ctx, the timeout or the connection ends, so it must not run on an event loop.
func Call(ctx context.Context, conn remoting.Conn, q *Question) (*remoting.Command, error) {
	c, ok := conn.(caller)
	if !ok {
		return nil, fmt.Errorf("client: connection %s does not support calls", conn.RemoteAddr())
	}
	within := q.Within
	if within <= 0 {
		within = defaultWithin
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	answer, err := c.Call(ctx, q.Code, &q.Ext, q.Body)
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	return answer, nil
}

// Ask runs Call on a new goroutine and passes the result to done. If Ask returns an error, done is not called. Close
// cancels the calls and waits for done.
func (r *Registry) Ask(conn remoting.Conn, q *Question, done func(answer *remoting.Command, err error)) error {
	return r.calls.ask(conn, q, done)
}

// calls tracks the running calls of Ask.
type calls struct {
	log   logrus.FieldLogger
	tasks *tasks.Group

	mu    sync.Mutex // guards count
	count int
}

func (c *calls) ask(conn remoting.Conn, q *Question, done func(answer *remoting.Command, err error)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.count >= maxCalls {
		return ErrManyCalls
	}
	started := c.tasks.Go(func(ctx context.Context) {
		defer c.finish()
		done(Call(ctx, conn, q))
	})
	if !started {
		return ErrStopping
	}
	c.count++
	return nil
}

// finish ends a call and recovers from a panic in its callback.
func (c *calls) finish() {
	if p := recover(); p != nil {
		c.log.WithFields(logrus.Fields{"panic": p, "stack": string(debug.Stack())}).Error("panic after a call to a client")
	}
	c.mu.Lock()
	c.count--
	c.mu.Unlock()
}

func (c *calls) waiting() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.count
}
