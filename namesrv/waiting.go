package namesrv

import (
	"sync"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/model/bounded"
	"github.com/wheelmq/wheelmq/internal/model/clientversion"
	"github.com/wheelmq/wheelmq/internal/model/groupname"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/remoting"
)

const (
	// settleMs precedes each notification. It lets the other broker groups register a new topic too, and lets a client
	// store the route that it has just received.
	settleMs = 500
	// maxAwaited bounds the missing topics of all connections together.
	maxAwaited = 50_000
	// maxAwaitedByOne keeps one connection from using up maxAwaited.
	maxAwaitedByOne = 256
	// fieldPullConsumer is a header field that Java's pull consumers add to every request.
	fieldPullConsumer = "ReqT"
)

// waiting holds the Java consumers that have asked for a missing topic.
//
// Such a consumer refreshes its routes every 30 s and rebalances every 20 s. It accepts a request to rebalance on any
// connection, and may not be connected to a broker yet, so the name server sends two. The first, when the topic appears,
// makes the client fetch the route. The second, after that lookup, makes it take the queues. Clients since 5.5 ignore the
// first, and gain only the second.
type waiting struct {
	mu      sync.Mutex // guards the fields below
	clients map[uint64]*waiter
	topics  int
}

type waiter struct {
	conn     remoting.Conn
	consumes bool            // other clients may not expect a request from a name server
	topics   map[string]bool // true once the topic has appeared
	notifyMs int64           // when the next notification is due, or 0
}

// noteLookup follows a client's route lookups.
func (s *Server) noteLookup(ex *remoting.Exchange, topic string, found bool) {
	if ex.Req.Language != remoting.LanguageJava || len(topic) > int(bounded.Name) || !s.opts.Differences.On(difference.NewTopicsAnnounced) {
		return
	}
	_, consumes := ex.Req.Ext.Get(fieldPullConsumer)
	consumes = consumes || topicname.IsRetry(topic) // a push consumer subscribes to its retry topic
	if s.waiting.note(ex.Conn, topic, consumes, found, s.opts.WireClock.NowMillis()) {
		s.wake()
	}
}

// note reports whether a notification has been scheduled.
func (w *waiting) note(conn remoting.Conn, topic string, consumes, found bool, nowMs int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.clients[conn.ID()]
	if c == nil {
		if (found && !consumes) || conn.Closed() {
			return false
		}
		c = &waiter{conn: conn}
		collect.Put(&w.clients, conn.ID(), c)
	}
	c.consumes = c.consumes || consumes
	_, awaited := c.topics[topic]
	switch {
	case found && awaited:
		delete(c.topics, topic)
		w.topics--
		if c.consumes {
			c.notifyMs = nowMs + settleMs
			return true
		}
	case !found && !awaited && w.topics < maxAwaited && len(c.topics) < maxAwaitedByOne && !topicname.IsRetry(topic):
		collect.Put(&c.topics, topic, false)
		w.topics++
	}
	return false
}

// awaitsTopic reports whether a client has asked for a topic that it has not found since.
func (w *waiting) awaitsTopic(conn remoting.Conn) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.clients[conn.ID()]
	return c != nil && len(c.topics) > 0
}

// retryRouteOfWaiter is futureRetryRoute for brokers in other processes.
//
// A Java 4 client sends heartbeats to the brokers of TBW102, which then create its retry topic. But its first lookup of
// TBW102 races with its start. If it loses and its topics are missing, it knows no broker and joins its group only after 30 s.
// This route names the same brokers, usually in time for the heartbeat that follows the start by a second.
func (s *Server) retryRouteOfWaiter(ex *remoting.Exchange, topic string, advertise Advertise) (route remoting.TopicRouteData, ok bool) {
	group, retry := topicname.CutRetry(topic)
	willExist := retry && group != "" && !groupname.IsInternal(group) // a broker's own groups send no heartbeat
	if !willExist || ex.Req.Version >= clientversion.Java5 || !s.waiting.awaitsTopic(ex.Conn) {
		return route, false
	}
	route, ok = s.retryRouteToAll(advertise)
	return route, ok && s.opts.Differences.Use(difference.RetryRouteAtFirstQuery)
}

func (w *waiting) forget(conn remoting.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if c := w.clients[conn.ID()]; c != nil {
		w.topics -= len(c.topics)
		delete(w.clients, conn.ID())
	}
}

// due returns the connections to notify now, and the time of the next notification.
func (w *waiting) due(nowMs int64, exists func(topic string) bool) (conns []remoting.Conn, nextMs int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	nextMs = clock.Never
	for _, c := range w.clients {
		if c.notifyMs != 0 && c.notifyMs <= nowMs {
			conns, c.notifyMs = append(conns, c.conn), 0
		}
		for topic, appeared := range c.topics {
			if c.consumes && !appeared && exists(topic) {
				c.topics[topic], c.notifyMs = true, nowMs+settleMs
			}
		}
		if c.notifyMs != 0 {
			nextMs = min(nextMs, c.notifyMs)
		}
	}
	return conns, nextMs
}

// notifyWaiting sends the notifications that are due. It also runs after each registration.
func (s *Server) notifyWaiting() (nextMs int64) {
	conns, nextMs := s.waiting.due(s.opts.WireClock.NowMillis(), s.hasRoute)
	for _, conn := range conns {
		s.opts.Differences.Use(difference.NewTopicsAnnounced)
		// The client requires a group name, but rebalances all its groups.
		ext := rpc.Ext(&remoting.NotifyConsumerIdsChangedRequest{ConsumerGroup: "*"})
		if err := conn.Send(remoting.AppendRequest(nil, remoting.NotifyConsumerIDsChanged, 0, remoting.FlagOneway, ext, nil)); err != nil {
			s.opts.Log.WithError(err).WithField("remote", conn.RemoteAddr().String()).Debug("cannot notify a consumer of a new topic")
		}
	}
	return nextMs
}

func (s *Server) hasRoute(topic string) bool { return len(s.Route(topic).QueueDatas) > 0 }
