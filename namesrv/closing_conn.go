package namesrv

import (
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// closeAfterMs is how long a refused client may keep its connection.
const closeAfterMs = 1_000

// A closingConn is a connection between its first refusal and its end. Only a lost connection makes a Java client choose
// another name server. But a producer takes a refusal for "no such topic", and asks for the default topic next. Another
// name server would give it that route, with the wrong queues, so the connection lasts until that query is refused too.
type closingConn struct {
	conn     remoting.Conn
	why      string
	sinceMs  int64
	expected int // queries for the default topic; each thread of a producer sends its own
}

// turnAway refuses a route and disconnects.
func (s *Server) turnAway(ex *remoting.Exchange, topic, why string) {
	s.opts.Differences.Use(difference.StaleRoutesRefused)
	pending := ex.Defer()
	isGo := ex.Req.Language == remoting.LanguageGo
	if isGo && ex.Req.Version < remoting.Version { // this client tries the next name server only if it gets no answer
		ex.Conn.Close(why)
	}
	last := isGo || s.doubt.noteRefusal(ex.Conn, topic, why, s.opts.WireClock.NowMillis())
	pending.Reply.Fail(remoting.Errorf(remoting.SystemError, "name server not ready: %s; ask another name server", why))
	pending.Send()
	if last {
		ex.Conn.Close(why)
	}
	s.wake()
}

// noteRefusal reports whether the connection can end now.
func (d *doubt) noteRefusal(conn remoting.Conn, topic, why string, nowMs int64) (last bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.closingConns[conn.ID()]
	if p == nil {
		p = &closingConn{conn: conn, why: why, sinceMs: nowMs}
		d.closingConns[conn.ID()] = p
		delete(d.clients, conn.ID())
	}
	if topic == message.TopicAutoCreate || topic == message.TopicAutoCreateKey {
		p.expected--
		// A periodic refresh leaves the count too high, and the deadline could fall between a busy producer's two queries.
		return p.expected <= 0 || nowMs >= p.sinceMs+closeAfterMs/2
	}
	p.expected++
	_, ofConsumer := topicname.CutRetry(topic) // which needs a route at once, or waits for its next rebalance
	return ofConsumer
}

// closeOverdueConns closes the connections whose time is over, and returns the next deadline.
func (d *doubt) closeOverdueConns(nowMs int64) (nextMs int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	nextMs = clock.Never
	for id, p := range d.closingConns {
		if endMs := p.sinceMs + closeAfterMs; endMs > nowMs {
			nextMs = min(nextMs, endMs)
			continue
		}
		p.conn.Close(p.why)
		delete(d.closingConns, id)
	}
	return nextMs
}
