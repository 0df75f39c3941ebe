package namesrv

import (
	"sync"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/remoting"
)

const (
	// gatheringMs is the time in which WheelMQ's running brokers find a name server that has started. Clients wait for 3 s.
	gatheringMs = 1_500
	// These bound the queries that wait meanwhile.
	maxEarlyQueries    = 4096
	maxEarlyQueryBytes = 2048
)

// earlyQueries are route queries that wait for the brokers. A route that lacks a broker group would move ordered keys,
// and "no such topic" would make a producer create the topic elsewhere.
type earlyQueries struct {
	mu      sync.Mutex
	waiting []func(remoting.Handler)
}

// holdEarly reports whether a query has to wait. releaseEarly answers it.
func (s *Server) holdEarly(ex *remoting.Exchange) bool {
	if ex.Detached() || s.table.gathersUntil() == clock.Never {
		return false
	}
	size := len(ex.Req.Body) + len(ex.Req.Remark)
	for _, f := range ex.Req.Ext.All() {
		size += len(f.Key) + len(f.Value)
	}
	s.early.mu.Lock()
	defer s.early.mu.Unlock()
	if size > maxEarlyQueryBytes || len(s.early.waiting) >= maxEarlyQueries {
		return false
	}
	s.early.waiting = append(s.early.waiting, ex.Detach())
	s.wake()
	return true
}

// releaseEarly answers the waiting queries, or returns when it will.
func (s *Server) releaseEarly() (nextMs int64) {
	if untilMs := s.table.gathersUntil(); untilMs != clock.Never {
		return untilMs
	}
	s.early.mu.Lock()
	waiting := s.early.waiting
	s.early.waiting = nil
	s.early.mu.Unlock()
	for _, resume := range waiting {
		resume(rpc.Handler(s.route))
	}
	return clock.Never
}

// gathersUntil returns until when more brokers are expected, or clock.Never if none is. Topics that are older than
// the name server show a restart. A single server and a new cluster do not wait.
func (t *Table) gathersUntil() (untilMs int64) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	untilMs = t.startedMs + gatheringMs
	if !t.listening || t.nowMs() >= untilMs {
		return clock.Never
	}
	if len(t.ledMs) == 0 {
		return untilMs
	}
	for _, ids := range t.brokers {
		if master := ids[0]; master != nil && master.ConnID != 0 && master.Topics.DataVersion.Timestamp < t.startedMs {
			return untilMs
		}
	}
	return clock.Never
}

// awaitsFirstMaster reports whether the name server is too new to call a topic missing.
func (t *Table) awaitsFirstMaster() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.listening && len(t.ledMs) == 0 && t.nowMs() < t.startedMs+registrationRoundMs
}
