package server

import (
	"context"
	"slices"
	"time"

	"github.com/panjf2000/gnet/v2"
)

// drainLimit bounds how long a client that does not read or close can delay a stop.
const drainLimit = time.Second

// drain sends every client its last replies and the end of the stream, and waits until the clients have closed.
//
// The server must not close first: a closed socket resets a client that writes, if only a heartbeat. The Go client then
// drops the replies that it has not read, and sends their messages again.
func (s *Server) drain(ctx context.Context) {
	if s.opts.AnswerLimit != nil {
		s.drainWhile(ctx, s.opts.AnswerLimit(), (*conn).awaits)
	}
	s.drainWhile(ctx, max(drainLimit, s.opts.longerDrain), (*conn).mayHaveUnread)
}

// drainWhile ends idle connections for as long as any connection is open and busy.
func (s *Server) drainWhile(ctx context.Context, limit time.Duration, busy func(*conn) bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		s.endIdleConns(ctx)
		if !slices.ContainsFunc(s.openConns(), busy) || ctx.Err() != nil {
			return
		}
		time.Sleep(2 * time.Millisecond)
	}
}

// endIdleConns ends the output of the connections that have neither unwritten bytes nor deferred replies.
func (s *Server) endIdleConns(ctx context.Context) {
	conns := s.openConns()
	checked := make(chan struct{}, len(conns))
	asked := 0
	for _, c := range conns {
		if c.stream != nil {
			c.endIdleStream()
			continue
		}
		check := gnet.RunnableFunc(func(context.Context) error {
			c.endIdleOutput()
			checked <- struct{}{}
			return nil
		})
		if c.events.Execute(ctx, check) == nil {
			asked++
		}
	}
	for range asked {
		select {
		case <-checked:
		case <-ctx.Done():
			return
		}
	}
}

func (c *conn) awaits() bool { return c.awaited.Load() > 0 }

// mayHaveUnread looks for a reply at each step of its way to the client. A long silent client, which may be dead, has none.
func (c *conn) mayHaveUnread() bool {
	return c.awaits() || c.unwritten.Load() > 0 || c.buffered.Load() > 0 || c.silentTicks() <= recentTicks
}

// endIdleOutput runs on the loop, where no handler is about to defer a reply. Later replies are dropped.
func (c *conn) endIdleOutput() {
	if c.awaits() {
		return
	}
	c.flush(c.loop)
	if c.output.open && c.buffered.Load() == 0 {
		c.closeOutput()
		_ = closeWrite(c.output.fd) // it fails only if the client has gone
	}
}

// endIdleStream is endIdleOutput for a stream.
func (c *conn) endIdleStream() {
	// A reply moves from deferred to queued to being written, which awaited counts too.
	if c.awaits() || c.Unsent() > 0 || c.awaits() {
		return
	}
	socket, ok := c.stream.socket.(interface{ CloseWrite() error })
	if ok && c.stream.ended.CompareAndSwap(false, true) {
		_ = socket.CloseWrite() // it fails only if the client has gone
	}
}
