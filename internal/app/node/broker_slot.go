package node

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker"
	"github.com/wheelmq/wheelmq/broker/forward"
	"github.com/wheelmq/wheelmq/broker/registration"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/server"
)

// A brokerRun is the broker from one opening of the store to the close, with its registrations. A replica starts a new
// run after a demotion or a cut of its log.
type brokerRun struct {
	scope
	broker *broker.Broker

	registrations scope
	external      *registration.Service
	local         *localRegistration // nil without a built-in name server
}

// A brokerSlot leads the parts that outlive a run to the current one.
type brokerSlot struct {
	latest atomic.Pointer[brokerRun] // stays set while the slot is empty

	port      atomic.Pointer[server.Server] // nil before the port is open
	forwarder *forward.Forwarder
	between   *remoting.Router // forwards while the slot is empty

	mu  sync.RWMutex // read-locked while run is in use
	run *brokerRun   // nil between two runs
}

// queryQueue describes the queries that wait for a worker of the broker's port.
func (s *brokerSlot) queryQueue() remoting.QueueStats {
	if port := s.port.Load(); port != nil {
		return port.Queue(remoting.Query)
	}
	return remoting.QueueStats{}
}

// swap replaces the run once nobody uses it, and returns the old one. Either may be nil.
func (s *brokerSlot) swap(run *brokerRun) (old *brokerRun) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if run != nil {
		s.latest.Store(run)
	}
	old, s.run = s.run, run
	return old
}

// lastUseLimit is how long a stop that has passed its deadline still waits for the users of a run.
const lastUseLimit = 2 * time.Second

// empty removes the run and returns it, even if a stuck request still uses it after the end of ctx.
func (s *brokerSlot) empty(ctx context.Context) (run *brokerRun, inUse bool) {
	removed, done := context.WithCancel(context.Background())
	go func() {
		defer done()
		s.swap(nil)
	}()
	select {
	case <-removed.Done():
	case <-ctx.Done():
		tasks.Pause(removed, lastUseLimit)
	}
	return s.latest.Load(), removed.Err() == nil
}

// use calls f with the current run and reports whether there is one. It never blocks, so event loops may call it.
func (s *brokerSlot) use(f func(*brokerRun)) bool {
	if !s.mu.TryRLock() {
		return false
	}
	defer s.mu.RUnlock()
	if s.run != nil {
		f(s.run)
	}
	return s.run != nil
}

// last returns the broker that runs or ran last, or nil.
func (s *brokerSlot) last() *broker.Broker {
	if run := s.latest.Load(); run != nil {
		return run.broker
	}
	return nil
}

func (s *brokerSlot) config() *config.Config { return s.last().Config() }

var errReopening = &remoting.Error{
	Code: remoting.ServiceNotAvailable, Remark: "the broker is reopening its store: try again later",
}

func refuseReopening(ex *remoting.Exchange) error { return ex.Refuse(errReopening) }

// router returns a router that passes each request to the current broker.
func (s *brokerSlot) router(log logrus.FieldLogger) *remoting.Router {
	serve := func(ex *remoting.Exchange) (err error) {
		if s.use(func(run *brokerRun) { err = run.broker.Router().Handle(ex) }) {
			return err
		}
		if s.between.Route(ex.Req.Code) != nil {
			return s.between.Handle(ex)
		}
		return refuseReopening(ex)
	}
	var routes []remoting.Route
	for _, route := range s.last().Router().Routes() {
		passed := *route
		passed.Handler = serve
		routes = append(routes, passed)
	}
	return remoting.NewRouter(routes, remoting.RouterOptions{Log: log, Fallback: serve})
}

func (s *brokerSlot) connClosed(c remoting.Conn) {
	s.use(func(run *brokerRun) { run.broker.ConnClosed(c) })
}

// NowMillis implements remoting.Observer.
func (s *brokerSlot) NowMillis() int64 { return clock.Real{}.NowMillis() }

// Served implements remoting.Observer.
func (s *brokerSlot) Served(route *remoting.Route, code int32, tookMs int64, deferred bool, outcome remoting.Outcome) {
	s.last().Observer().Served(route, code, tookMs, deferred, outcome)
}
