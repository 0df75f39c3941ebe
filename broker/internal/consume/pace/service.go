package pace

import (
	"context"
	"slices"
	"sync"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/base/rowmap"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// receiveKind is the Key.Kind of a consumer group's limit.
const receiveKind = "receive"

// Options configure a Service.
type Options struct {
	Rates   *Rates
	Groups  *subscription.Table
	Clients *client.Registry
	Polls   *longpoll.Service
	Tasks   *tasks.Group
	Clock   clock.Clock // the message clock
	// Backlog counts the messages that no member of a group has received. Only Settle calls it.
	Backlog func(group string) int64
}

// Service keeps a Gate for each consumer group that has a limit or a pause. It is safe for concurrent use. Gate and
// Sharing accept a nil Service.
type Service struct {
	opts  Options
	mu    sync.Mutex // orders the changes of gates
	gates rowmap.Map[Gate]
}

// New returns a service that follows the table of groups until Tasks closes.
func New(opts Options) *Service { return &Service{opts: opts} }

// Start reads the groups.
func (s *Service) Start() {
	s.opts.Groups.Watch(s.follow)
	for name := range s.opts.Groups.Rows() {
		s.follow(name)
	}
}

// follow applies the attributes of a group.
func (s *Service) follow(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var settings subscription.Pace
	if config := s.opts.Groups.Get(name); config != nil {
		settings = subscription.PaceOf(config.Attributes)
	}
	g := s.gates.Get(name)
	switch {
	case g == nil && settings.IsZero():
	case g == nil:
		g = newGate(&s.opts, name)
		g.set(settings)
		s.gates.Set(name, g)
		s.opts.Tasks.Go(g.run)
	case settings.IsZero():
		s.gates.Set(name, nil)
		fallthrough
	default:
		g.set(settings)
	}
}

// Gate returns the gate of a group, or nil if nothing holds the group back.
func (s *Service) Gate(group string) *Gate {
	if s == nil || s.gates.Len() == 0 {
		return nil
	}
	return s.gates.Get(group)
}

// Sharing returns the members among which a group divides its queues. If all members are paused, all are returned,
// because clients take an empty list for an error.
func (s *Service) Sharing(group string, clientIDs []string) []string {
	g := s.Gate(group)
	if g == nil {
		return clientIDs
	}
	if active := slices.DeleteFunc(slices.Clone(clientIDs), g.MemberPaused); len(active) > 0 {
		return active
	}
	return clientIDs
}

// Settle serves the polls whose tokens are ready, and returns when more tokens are ready or a pause ends. A virtual clock
// jumps faster than consumers poll, so a group that is held back keeps all earned tokens, up to its backlog.
func (s *Service) Settle(context.Context) (next int64, _ error) {
	next = clock.Never
	if s.gates.Len() == 0 {
		return next, nil
	}
	for _, g := range s.gates.All() {
		next = min(next, g.settle())
	}
	return next, nil
}

// Withholds reports whether a group gets no more messages until the clock moves or an operator acts. A clientID other
// than "" also checks that member's pause.
func (s *Service) Withholds(group, clientID string) bool {
	g := s.Gate(group)
	return g != nil && g.withholds(clientID)
}
