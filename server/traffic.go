package server

import (
	"errors"
	"runtime/debug"
	"slices"
	"sync/atomic"

	"github.com/panjf2000/gnet/v2"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/base/memory"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/transport"
)

// outFlush is the buffer size at which replies are flushed before the end of a read batch.
const outFlush = 256 << 10

// Up to these sizes a reply's parts are copied into the loop's buffer. If another request follows in the same read,
// the copy saves a write.
const (
	copiedParts        = 4 << 10
	copiedPartsInBurst = 48 << 10
)

// loop holds the state and buffers of one event loop, reused for every request it serves.
type loop struct {
	ex      remoting.Exchange
	decoder remoting.Decoder // streams use a pooled one
	out     []byte           // replies of the current read batch
	vector  [][]byte
	more    bool // bytes follow the current frame

	received int64             // when the current read batch came, ms; 0 without an observer
	served   []remoting.Served // requests of the batch, reported once their replies are written

	rest         rest
	missedProbes atomic.Int32 // see probeLoops
}

// OnTraffic implements gnet.EventHandler.
func (e *engine) OnTraffic(raw gnet.Conn) gnet.Action {
	c, ok := raw.Context().(*conn)
	if !ok || c.dead.Load() {
		_, _ = raw.Discard(-1)
		return gnet.None
	}
	c.touch()
	if !c.started && raw.InboundBuffered() < c.input.need {
		return gnet.None
	}
	in, err := raw.Peek(-1)
	if err != nil || len(in) == 0 {
		return gnet.None
	}
	skip := 0
	if !c.started {
		var action gnet.Action
		if skip, action = e.s.inspect(c, in); !c.started {
			return action
		}
	}
	action := e.s.receive(c, in[skip:])
	_, _ = raw.Discard(-1)
	if action == gnet.None {
		e.s.rest(c.loop)
	}
	return action
}

// inspect handles the first bytes of a connection. If plaintext frames follow, it sets c.started and returns the
// length of the PROXY header.
func (s *Server) inspect(c *conn, first []byte) (skip int, action gnet.Action) {
	preface, err := s.opts.Acceptor.Inspect(c.remote, first)
	if errors.Is(err, transport.ErrIncomplete) {
		c.input.need = max(len(first), preface.HeaderLen) + 1
		if !c.input.holding.Set(2 * c.input.need) { // gnet holds the preface
			c.closeForMemory()
		}
		return 0, gnet.None
	}
	c.input.free()
	c.remote = preface.Client
	if err == nil && !preface.TLS && !preface.Foreign {
		c.started = true
		return preface.HeaderLen, gnet.None
	}
	if err == nil {
		err = s.handOver(c, preface, first)
	}
	if err != nil {
		s.refuseConn(c, err)
	}
	return 0, gnet.Close
}

func (s *Server) refuseConn(c *conn, reason error) {
	s.opts.Acceptor.LogRefusal(c.remote, reason)
	c.close(causeRefused, reason.Error())
}

// serveBatch serves the complete frames of one read, writes their replies and returns the bytes it consumed.
func (s *Server) serveBatch(c *conn, in []byte) (used int, action gnet.Action) {
	defer func() {
		if p := recover(); p != nil {
			s.opts.Log.WithFields(logrus.Fields{"remote": c.remote.String(), "panic": p, "stack": string(debug.Stack())}).
				Error("panic on the event loop")
			// This connection's replies must not reach the next one.
			c.loop.out = c.loop.out[:0]
			s.guard("end of a burst", c.loop.ex.FinishBurst)
			c.close(causeServer, "panic")
			action = gnet.Close
		}
	}()
	if s.opts.Observer != nil {
		c.loop.received = s.opts.Observer.NowMillis()
		defer s.reportServed(c.loop)
	}
	c.loop.ex.AllowBursts()
	used, action = s.serveFrames(c, in)
	c.flushReplies()
	if used > 4*firstPart {
		c.loop.ex.Req = remoting.Command{} // it refers to the frame, and its scratch may be as large
	}
	return used, action
}

// reportServed reports the requests of a read batch to the observer.
func (s *Server) reportServed(l *loop) {
	if len(l.served) == 0 {
		return
	}
	now := s.opts.Observer.NowMillis()
	for i := range l.served {
		l.served[i].Report(now)
	}
	l.served = l.served[:0]
}

// serveFrames serves the complete frames of in and returns their length.
func (s *Server) serveFrames(c *conn, in []byte) (used int, action gnet.Action) {
	frames := 0
	defer func() {
		s.metrics.frames.Add(float64(frames))
		s.metrics.bytesIn.Add(float64(used))
	}()
	c.input.paused = false
	for !c.dead.Load() {
		rest := in[used:]
		n, err := remoting.FrameLength(rest)
		if n > s.opts.MaxFrame {
			err = errTooLong
		}
		switch {
		case err != nil:
			if n, err = s.refuseTooLong(c, rest, err); err != nil {
				return used, s.malformed(c, err.Error())
			}
			if n == 0 {
				return used, gnet.None
			}
			used += n
			continue
		case n == 0 || n > len(rest):
			c.input.need = max(n, 4)
			return used, gnet.None
		case c.behind():
			c.input.need, c.input.paused = n, true
			return used, gnet.None
		}
		c.loop.more = n < len(rest)
		if err := s.serveFrame(c, rest[:n]); err != nil {
			return used, s.malformed(c, err.Error())
		}
		used += n
		frames++
	}
	c.input.paused = true // serveLeftOneways takes the rest
	return used, gnet.None
}

func (s *Server) malformed(c *conn, reason string) gnet.Action {
	s.opts.Log.WithFields(logrus.Fields{"remote": c.remote.String(), "reason": reason}).
		Warn("closing a connection that does not speak the protocol")
	c.close(causeMalformed, reason)
	return gnet.Close
}

// begin prepares the loop's exchange for a request.
func (s *Server) begin(c *conn) *remoting.Exchange {
	ex := &c.loop.ex
	ex.Begin(c)
	if s.opts.Observer != nil {
		ex.Watch(s.opts.Observer, c.loop.received)
	}
	return ex
}

func (c *conn) decode(frame []byte, cmd *remoting.Command) error {
	if c.stream == nil {
		return c.loop.decoder.Decode(frame, cmd)
	}
	return remoting.DecodePooled(frame, cmd) // streamCost does not cover a Decoder
}

func (s *Server) serveFrame(c *conn, frame []byte) error {
	ex := s.begin(c)
	if err := c.decode(frame, &ex.Req); err != nil {
		if errors.Is(err, remoting.ErrFrame) || ex.Req.IsResponse() {
			return err
		}
		s.metrics.oversized.Inc()
		s.refuse(c, err)
		return nil
	}
	if ex.Req.IsResponse() {
		holding, err := s.admitRequest(c, &ex.Req, 0)
		if err == nil { // otherwise its Call times out
			s.respond(c, &ex.Req, frame)
		}
		holding.Close()
		return nil
	}
	if s.stopping.Load() {
		s.rejectAtStop(c)
		return nil
	}
	class, copied := s.opts.Router.Class(ex.Req.Code), 0
	if s.pools[class] != nil {
		copied = len(frame)
	}
	holding, err := s.admitRequest(c, &ex.Req, copied)
	switch {
	case err != nil:
		s.refuse(c, err)
	case s.pools[class] == nil:
		s.opts.Router.Serve(ex)
		holding.Close()
		c.loop.recordServed(ex)
		c.reply(ex)
	case !s.submit(c, class, frame, holding):
		s.metrics.busy.WithLabelValues(classNames[class]).Inc()
		s.refuse(c, errBusy)
	}
	return nil
}

var (
	errBusy     = &remoting.Error{Code: remoting.SystemBusy, Remark: busyRemark}
	errStopping = &remoting.Error{Code: remoting.ServiceNotAvailable, Remark: stoppingRemark}
)

// refuse rejects the loop's current request without running its handler.
func (s *Server) refuse(c *conn, why error) {
	ex := &c.loop.ex
	s.opts.Router.Rejected(ex)
	if known, ok := why.(*remoting.Error); !ok || ex.Refuse(known) != nil {
		ex.Reply.Fail(why)
	}
	c.loop.recordServed(ex)
	c.reply(ex)
}

// recordServed records a request for the observer.
func (l *loop) recordServed(ex *remoting.Exchange) {
	if one, ok := ex.Served(); ok {
		l.served = append(l.served, one)
	}
}

// stoppingRemark says why a request is rejected.
const stoppingRemark = "the broker is stopping: try again later"

// rejectAtStop rejects or drops the loop's current request during shutdown.
func (s *Server) rejectAtStop(c *conn) {
	ex := &c.loop.ex
	route := s.opts.Router.Route(ex.Req.Code)
	declared := route != nil && route.Does.RefusedAtStop()
	if !declared && !slices.Contains(s.opts.RefusedAtStop, ex.Req.Code) {
		return
	}
	s.refuse(c, errStopping)
}

func (s *Server) submit(c *conn, class remoting.Class, frame []byte, holding *memory.Holding) bool {
	t := newTask(c, frame, holding)
	if s.pools[class].submit(t) {
		return true
	}
	t.free()
	return false
}

// wantsReply reports whether the response in ex is to be sent now: a deferred one comes later, a oneway request gets none.
func (c *conn) wantsReply(ex *remoting.Exchange) bool {
	if ex.Deferred() {
		return false
	}
	if ex.Req.IsOneway() {
		c.releaseReply(&ex.Reply)
		return false
	}
	return true
}

// reply appends an inline request's answer to the loop's buffer.
func (c *conn) reply(ex *remoting.Exchange) {
	if !c.wantsReply(ex) {
		return
	}
	r := &ex.Reply
	l := c.loop
	l.out = remoting.AppendReplyHead(l.out, ex.Req.Opaque, r)
	if n := partsLen(r.Parts); n > copiedPartsInBurst || (n > copiedParts && !l.more) {
		var release func() // without it, what must wait is copied and charged
		if !r.OnHeap {
			release, r.Release = r.Release, nil
		}
		c.writeParts(r.Parts, release)
	} else {
		for _, part := range r.Parts {
			l.out = append(l.out, part...)
		}
		if len(l.out) >= outFlush {
			c.flushReplies()
		}
	}
	c.releaseReply(r)
}

func partsLen(parts [][]byte) (n int) {
	for _, part := range parts {
		n += len(part)
	}
	return n
}

func (c *conn) releaseReply(r *remoting.Reply) {
	if release := r.Release; release != nil {
		r.Release = nil
		c.server.guard("release of reply parts", release)
	}
}

// writeParts writes the loop's buffer followed by parts, without copying them.
func (c *conn) writeParts(parts [][]byte, release func()) {
	l := c.loop
	l.ex.FinishBurst()
	c.writeReplies(l, parts, release)
	l.out = l.out[:0]
}

func (c *conn) flushReplies() {
	l := c.loop
	if len(l.out) == 0 {
		l.ex.FinishBurst()
		return
	}
	c.writeParts(nil, nil)
	if cap(l.out) > maxKeptBuffer || (c.stream != nil && cap(l.out) > streamBuffer) {
		l.out = nil
	}
}

// serveTask runs a request on a worker.
func (s *Server) serveTask(t *task) {
	defer t.free()
	c, ex := t.conn, &t.ex
	ex.Begin(c)
	if s.opts.Observer != nil {
		ex.Watch(s.opts.Observer, t.received)
	}
	if err := remoting.Decode(t.frame, &ex.Req); err != nil {
		// The loop decoded the same bytes before.
		c.close(causeMalformed, err.Error())
		return
	}
	// A client that lost its connection retries a request, unless it was oneway.
	if c.dead.Load() && !ex.Req.IsOneway() {
		return
	}
	s.opts.Router.Serve(ex)
	if one, ok := ex.Served(); ok {
		one.Report(s.opts.Observer.NowMillis())
	}
	if !c.wantsReply(ex) {
		return
	}
	r := &ex.Reply
	buf := buffers.Get().(*buffer)
	it := item{head: remoting.AppendReplyHead(buf.b[:0], ex.Req.Opaque, r), pooled: buf}
	it.parts, it.release = r.TakeParts()
	// A connection that cannot accept the reply has already closed itself and recorded the reason.
	_ = c.enqueue(it)
}
