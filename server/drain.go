package server

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/panjf2000/gnet/v2"
	"golang.org/x/sys/unix"
)

// drainLimit bounds how long a client that does not read can delay a stop.
const drainLimit = time.Second

// drain waits until the replies have left, deferred ones too, and their clients have read them.
func (s *Server) drain(ctx context.Context) {
	late := make(map[*conn]bool) // connections that got replies during the stop
	s.awaitDeferred(ctx, late)
	ctx, cancel := context.WithTimeout(ctx, max(drainLimit, s.opts.longerDrain))
	defer cancel()
	poll(ctx, func() bool {
		busy := s.busyConns(ctx)
		for _, c := range busy {
			late[c] = true
		}
		return len(busy) == 0
	})
	// A closed socket resets a client that writes. The Go client then drops the replies that it has not read, and sends
	// their messages again. So these clients get the end of the stream, and close first.
	maps.DeleteFunc(late, func(c *conn, _ bool) bool {
		return c.stream != nil || c.events.Execute(ctx, gnet.RunnableFunc(c.endOutput)) != nil
	})
	poll(ctx, func() bool { return !slices.ContainsFunc(s.openConns(), func(c *conn) bool { return late[c] }) })
}

// awaitDeferred waits up to AnswerLimit for the deferred replies, and adds their connections to late. A client without an
// answer would send again, although a slow disk has stored the message.
func (s *Server) awaitDeferred(ctx context.Context, late map[*conn]bool) {
	if s.opts.AnswerLimit == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.opts.AnswerLimit())
	defer cancel()
	poll(ctx, func() bool {
		waiting := slices.DeleteFunc(s.busyConns(ctx), func(c *conn) bool { return c.awaited.Load() == 0 })
		for _, c := range waiting {
			late[c] = true
		}
		return len(waiting) == 0
	})
}

// poll waits until done returns true or ctx ends.
func poll(ctx context.Context, done func() bool) {
	for !done() && ctx.Err() == nil {
		time.Sleep(2 * time.Millisecond)
	}
}

// busyConns returns the connections with unwritten bytes or deferred replies.
func (s *Server) busyConns(ctx context.Context) (busy []*conn) {
	conns := s.openConns()
	answers := make(chan *conn, len(conns)) // nil for an idle connection
	asked := 0
	for _, c := range conns {
		if c.stream != nil {
			// A reply moves from deferred to queued to being written, which awaited counts too.
			if c.awaited.Load() > 0 || c.Unsent() > 0 || c.awaited.Load() > 0 {
				busy = append(busy, c)
			}
			continue
		}
		// On the loop, no handler is about to defer a reply.
		ask := gnet.RunnableFunc(func(context.Context) error {
			deferred := c.awaited.Load() > 0
			c.flush(c.loop)
			if deferred || c.buffered.Load() > 0 {
				answers <- c
			} else {
				answers <- nil
			}
			return nil
		})
		if c.events.Execute(ctx, ask) == nil {
			asked++
		}
	}
	for range asked {
		select {
		case c := <-answers:
			if c != nil {
				busy = append(busy, c)
			}
		case <-ctx.Done():
			return busy
		}
	}
	return busy
}

// endOutput runs on the loop. It tells the client that nothing follows, and drops later replies.
func (c *conn) endOutput(context.Context) error {
	if c.output.open {
		c.closeOutput()
		_ = unix.Shutdown(c.output.fd, unix.SHUT_WR) // it fails only if the client has gone
	}
	return nil
}
