package drain

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/delayed"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/peers"
	"github.com/wheelmq/wheelmq/broker/internal/cluster/transfer"
	"github.com/wheelmq/wheelmq/broker/internal/state/logstate"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
)

// Options configure a Service.
type Options struct {
	Cluster string // brokerClusterName
	Pending *delayed.Set
	Topics  *topic.Table
	// Queues returns the queues that hold parked messages or dead letters.
	Queues func() []transfer.Queue
	// Count fills in what the broker holds. The field Pending may include recalled messages.
	Count func(*remoting.DrainStatus)
	// MoveKeys asks package homes to move the named timers soon.
	MoveKeys func()
	// KeysProblem returns why the named timers of a topic do not reach their homes, or nil.
	KeysProblem func(topic string) error
	// Holds returns why the pending messages of a topic must stay for now, or nil.
	Holds func(topic string) error
	// Needed returns why the group must stay although it holds no message, or nil.
	Needed func() error
	// Archives, if set, returns an error that names the messages with a long retention that would stay behind, or nil.
	Archives func() error
	// Announce registers the broker again.
	Announce func() error
	Transfer *transfer.Service
	State    *logstate.Log
	Peers    *peers.Directory
	Members  *peers.Members
	Tasks    *tasks.Group
	Clock    clock.Clock // the message clock
	Log      logrus.FieldLogger
}

// order is the operator's order to drain, as the log stores it.
type order struct {
	Draining bool `json:"draining"`
}

// Service is safe for concurrent use.
type Service struct {
	opts    Options
	targets targets
	loop    *tasks.Loop

	started, deciding, draining, empty atomic.Bool

	ordering tasks.Lock // guards loaded, and serializes changes of the order
	loaded   bool
	// passing is held during a pass.
	passing tasks.Lock
	// moving is held while parked messages and dead letters move; see Keep.
	moving sync.RWMutex

	mu       sync.Mutex // guards the fields below
	last     progress
	stopPass context.CancelFunc
}

// New returns a Service, which appends nothing before Start.
func New(opts Options) *Service {
	s := &Service{opts: opts, ordering: tasks.NewLock(), passing: tasks.NewLock(), stopPass: func() {}}
	s.targets = targets{opts: &s.opts, lock: tasks.NewLock()}
	s.loop = opts.Tasks.NewLoop(s.step)
	return s
}

// Start goes on with a drain that the log orders. The broker must be the master.
func (s *Service) Start() error {
	var o order
	err := s.opts.State.Peek(logstate.Drain, &o)
	s.draining.Store(o.Draining)
	s.started.Store(true)
	s.loop.Start()
	return err
}

// Draining reports whether an order to drain is in force.
func (s *Service) Draining() bool { return s.draining.Load() }

// Empty reports whether the group is draining and holds nothing more.
func (s *Service) Empty() bool { return s.empty.Load() }

// Routes returns the operators' requests.
func (s *Service) Routes() []remoting.Route {
	const since, test = "WheelMQ", "internal/app/node/drain_test.go"
	status := func(_ context.Context, r *struct{ PeersOnly bool }, _ []byte) (remoting.DrainStatus, error) {
		if r.PeersOnly { // every survey asks for these, and counting reads all queues
			return remoting.DrainStatus{Peers: slices.Sorted(maps.Keys(s.opts.Members.All())), Left: s.opts.Members.Left()}, nil
		}
		return s.status(), nil
	}
	return []remoting.Route{
		{
			Code: remoting.DrainBroker, Name: "DRAIN_BROKER", Does: remoting.Cooperates, Handler: peers.Handler(s.opts.Tasks, s.change),
			Since: since, Test: test,
		},
		{
			Code: remoting.GetDrainStatus, Name: "GET_DRAIN_STATUS", Does: remoting.Cooperates, Handler: peers.Handler(s.opts.Tasks, status),
			Since: since, Test: test,
		},
	}
}

// load applies the last order of the log, which a new master may not have seen at its start.
func (s *Service) load(ctx context.Context) error {
	if err := s.ordering.Lock(ctx); err != nil {
		return err
	}
	defer s.ordering.Unlock()
	if s.loaded {
		return nil
	}
	var o order
	if err := s.opts.State.Load(ctx, logstate.Drain, &o); err != nil {
		return err
	}
	s.loaded = true
	if s.draining.Swap(o.Draining) == o.Draining {
		return nil
	}
	return s.opts.Announce()
}

// change starts or cancels a drain. Repeating a request does no harm.
func (s *Service) change(ctx context.Context, r *remoting.DrainRequest, _ []byte) (none remoting.DrainStatus, err error) {
	if err := s.load(ctx); err != nil {
		return none, err
	}
	if err := s.ordering.Lock(ctx); err != nil {
		return none, err
	}
	defer s.ordering.Unlock()
	drain := !r.Cancel
	if drain && !s.Draining() {
		// Of two groups that decide at once, at least one sees the other's flag or its order.
		s.deciding.Store(true)
		defer s.deciding.Store(false)
		if err := s.check(ctx, r.Force); err != nil {
			return none, err
		}
	}
	if drain != s.Draining() {
		if err := s.opts.State.Put(logstate.Drain, order{drain}); err != nil {
			return none, err
		}
		err = s.apply(ctx, drain)
	}
	s.deciding.Store(false)
	return s.status(), errors.Join(err, s.opts.State.Sync(ctx))
}

func (s *Service) apply(ctx context.Context, drain bool) error {
	s.mu.Lock()
	s.draining.Store(drain)
	s.empty.Store(false)
	s.last = progress{}
	s.stopPass()
	s.mu.Unlock()
	err := s.opts.Announce()
	s.opts.MoveKeys()
	s.loop.Wake()
	if drain {
		s.opts.Log.Info("the broker group is being drained: it accepts no sends and moves its pending messages to the other groups")
		return err
	}
	s.opts.Log.Info("the drain is cancelled: the broker group accepts sends again")
	if err := s.passing.Lock(ctx); err != nil {
		return err
	}
	s.passing.Unlock()
	return err
}

func (s *Service) status() remoting.DrainStatus {
	status := remoting.DrainStatus{BrokerName: s.opts.Peers.Self, State: remoting.DrainServing, Moved: s.opts.Transfer.Sent()}
	status.Deciding = s.deciding.Load() // read first: change sets draining before clearing deciding
	status.Peers, status.Left = slices.Sorted(maps.Keys(s.opts.Members.All())), s.opts.Members.Left()
	s.opts.Count(&status)
	if err := s.opts.Transfer.Problem(); err != nil && status.InTransit > 0 {
		status.Problem = err.Error()
	}
	if !s.Draining() {
		return status
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	status.State = remoting.DrainDraining
	current := s.last.swept && s.last.logEnd == s.opts.Pending.Store.MaxCommitLogOffset()
	if current {
		status.Pending = min(status.Pending, s.last.pending)
	}
	if s.last.problem != nil {
		status.Problem = s.last.problem.Error()
	}
	if current && s.last.done && holdsNothingElse(&status) {
		status.State = remoting.DrainDrained
	}
	return status
}

// holdsNothingElse reports whether a broker holds nothing besides pending messages.
func holdsNothingElse(s *remoting.DrainStatus) bool {
	return s.InTransit+s.Parked+s.DeadLetters+s.Transactions+s.Unconsumed == 0
}
