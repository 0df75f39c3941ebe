package namesrv

import (
	"sync"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/remoting"
)

const (
	// silenceMs is how long a master that sends heartbeats may miss them.
	silenceMs = 5_000
	// abandonedMs adds the time for an election. A healthy name server must not disconnect its clients during an ordinary failover,
	// because a Java client may then choose the name server beside the silent master, and lose a route refresh.
	abandonedMs = silenceMs + 4_000
	// registrationRoundMs is the time within which every running broker registers. RocketMQ's take 30 s.
	registrationRoundMs = 35_000
)

// doubt is what a name server knows about the age of its routes. Clients stay with a name server that answers, so a name
// server whose routes may be stale must refuse the clients and disconnect.
type doubt struct {
	mu           sync.Mutex              // guards the fields below
	cutOff       remoting.BrokerIdentity // the broker in this process, while that is cut off
	reason       string                  // why no route is answered, or ""
	sureSinceMs  int64
	clients      map[uint64]remoting.Conn // that have got a route
	closingConns map[uint64]*closingConn
}

// SetCutOff says whether the broker in this process has lost both its group and its controllers.
func (s *Server) SetCutOff(own remoting.BrokerIdentity, cutOff bool) {
	s.doubt.mu.Lock()
	s.doubt.cutOff = remoting.BrokerIdentity{}
	if cutOff {
		s.doubt.cutOff = own
	}
	s.doubt.mu.Unlock()
	s.reviewDoubt()
}

// CutOff reports whether the name server refuses all routes.
func (s *Server) CutOff() bool { return s.cutOffReason() != "" }

func (s *Server) cutOffReason() string {
	s.doubt.mu.Lock()
	defer s.doubt.mu.Unlock()
	return s.doubt.reason
}

// reviewDoubt decides whether the name server is cut off, and returns when a master will next count as silent.
func (s *Server) reviewDoubt() (nextMs int64) {
	d, now := &s.doubt, s.opts.WireClock.NowMillis()
	d.mu.Lock()
	defer d.mu.Unlock()
	h := s.table.countBrokers(now, d.cutOff)
	before := d.reason
	switch {
	case !s.opts.Differences.On(difference.StaleRoutesRefused):
	case d.cutOff.BrokerName != "" && !h.cutOffGroupLed:
		d.reason = "neither its broker group nor the controllers confirm the role of this server"
	case h.heard == 0 && h.silent > 0:
		d.reason = "every master that this name server knows has stopped sending heartbeats"
	case h.brokers == 0 && d.cutOff.BrokerName == "" && d.reason != "":
		// The silent brokers have expired, which says nothing new.
	default:
		d.reason = ""
	}
	switch {
	case d.reason != "" && before == "":
		s.opts.Log.WithField("why", d.reason).Warn("rejecting route lookups, so that clients ask another name server")
		for _, conn := range d.clients {
			conn.Close(d.reason)
		}
	case d.reason == "" && before != "":
		s.opts.Log.Info("serving route lookups again")
		d.sureSinceMs = now
	}
	return h.nextSilenceMs
}

// protects reports whether a client is kept from doubtful routes.
func (s *Server) protects(conn remoting.Conn) bool {
	return !remoting.IsOwnProxy(conn) && s.opts.Differences.On(difference.StaleRoutesRefused)
}

// whyDoubtful returns why a client must not get a route, or "". It remembers the clients that get one.
func (s *Server) whyDoubtful(conn remoting.Conn, route *remoting.TopicRouteData, tooNew bool) string {
	if !s.protects(conn) {
		return ""
	}
	if s.CutOff() {
		s.reviewDoubt() // a master may just have registered
	}
	d := &s.doubt
	d.mu.Lock()
	defer d.mu.Unlock()
	switch p := d.closingConns[conn.ID()]; {
	case p != nil:
		return p.why
	case d.reason != "":
		return d.reason
	case tooNew && len(route.BrokerDatas) == 0:
		return "no master has registered here yet"
	}
	if s.opts.WireClock.NowMillis() < d.sureSinceMs+registrationRoundMs {
		for _, group := range route.BrokerDatas {
			if s.table.awaitsMaster(group.BrokerName, d.sureSinceMs) {
				return "the master of " + group.BrokerName + " has not registered here yet"
			}
		}
	}
	d.clients[conn.ID()] = conn
	return ""
}

func (d *doubt) forget(conn remoting.Conn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.clients, conn.ID())
	delete(d.closingConns, conn.ID())
}

// check is the health check. It never says down: brokers find a name server through the same service as clients do.
func (s *Server) check() health.Result {
	if why := s.cutOffReason(); why != "" {
		return health.Result{State: health.Degraded, Reason: "route lookups are rejected: " + why}
	}
	return health.Result{State: health.Up}
}

// brokerCounts counts the brokers of a Table.
type brokerCounts struct {
	brokers        int
	heard, silent  int  // masters
	cutOffGroupLed bool // another broker of that group is a master, and is heard
	nextSilenceMs  int64
}

func (t *Table) countBrokers(nowMs int64, cutOff remoting.BrokerIdentity) brokerCounts {
	t.mu.RLock()
	defer t.mu.RUnlock()
	h := brokerCounts{nextSilenceMs: clock.Never}
	for name, ids := range t.brokers {
		h.brokers += len(ids)
		switch master := ids[0]; {
		case master == nil:
		case master.beatMs != 0 && master.beatMs+abandonedMs <= nowMs:
			h.silent++
		case master.beatMs != 0 && master.beatMs+silenceMs <= nowMs:
			h.heard++ // its successor may still register
			h.nextSilenceMs = min(h.nextSilenceMs, master.beatMs+abandonedMs)
		default:
			h.heard++
			// The broker in this process has a connection too if namesrvAddr lists this server.
			other := master.ConnID != 0 && master.BrokerAddr != cutOff.BrokerAddr
			h.cutOffGroupLed = h.cutOffGroupLed || (name == cutOff.BrokerName && other)
			if master.beatMs != 0 {
				h.nextSilenceMs = min(h.nextSilenceMs, master.beatMs+silenceMs)
			}
		}
	}
	return h
}

// beat records a heartbeat. From the first one on, their absence counts as silence.
func (t *Table) beat(brokerName, addr string, nowMs int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, b := range t.brokers[brokerName] {
		if b.BrokerAddr != addr {
			continue
		}
		b.seenMs, b.beatMs = nowMs, nowMs
		if id == 0 {
			t.ledMs[brokerName] = nowMs
		}
	}
}

// awaitsMaster reports whether a group lacks its master, and none has been heard of since a time.
func (t *Table) awaitsMaster(brokerName string, sinceMs int64) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	ledMs, led := t.ledMs[brokerName]
	return t.brokers[brokerName][0] == nil && (!led || ledMs < sinceMs)
}
