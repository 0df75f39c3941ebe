package retries

import (
	"sync/atomic"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
)

// lookEveryMs is the pause between two looks at the topics with waiting retries. Retries move only if their group has
// taken none for that long.
const lookEveryMs = 1000

// positions has, for one retry topic, the sum of each group's offsets at the last look.
type positions map[string]int64

// requests is what a group has asked for since the last look.
type requests struct {
	popped atomic.Bool
	pulled atomic.Bool // its retry topic
}

// Arrived notes a new record of a topic. It does not block.
func (s *Service) Arrived(name string) {
	if !topicname.IsRetry(name) || !s.opts.Differences.On(difference.RetriesFollowTheGroup) {
		return
	}
	s.mu.Lock()
	first := len(s.arrived) == 0
	s.arrived[name] = struct{}{}
	s.mu.Unlock()
	if first {
		s.loop.Wake()
	}
}

// Popping notes that a group pops. It neither locks nor allocates.
func (s *Service) Popping(group string) {
	if r := (*s.asked.Load())[group]; r != nil {
		r.popped.Store(true)
	}
}

// PullingRetries is like Popping for a pull of the group's retry topic.
func (s *Service) PullingRetries(group string) {
	if r := (*s.asked.Load())[group]; r != nil {
		r.pulled.Store(true)
	}
}

// pass looks at the watched topics. Without any the loop sleeps until a retry arrives.
func (s *Service) pass(now int64, p *due.Plan) {
	if now < s.nextLook && s.nextLook-now <= lookEveryMs {
		p.WakeAt(s.nextLook)
		return
	}
	s.watchArrived()
	if len(s.watched) == 0 {
		return
	}
	s.nextLook = now + lookEveryMs
	p.WakeAt(s.nextLook)
	if s.opts.Standby() {
		return
	}
	next := make(map[string]*requests)
	for name := range s.watched {
		if !s.look(name, next) {
			delete(s.watched, name)
		}
	}
	s.asked.Store(&next)
}

func (s *Service) watchArrived() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range s.arrived {
		if s.watched[name] == nil {
			s.watched[name] = make(positions)
		}
	}
	clear(s.arrived)
}

// look moves the retries of a topic that their group does not read. It adds the groups with waiting retries to next,
// and reports whether there are any.
func (s *Service) look(name string, next map[string]*requests) (waiting bool) {
	for o := range readings(name) {
		if !s.uses(o, name) {
			continue
		}
		position, end := s.sumOffsets(o.group, name)
		if position >= end {
			continue
		}
		waiting, next[o.group] = true, new(requests)
		before, seen := s.watched[name][o.group]
		s.watched[name][o.group] = position
		asked := (*s.asked.Load())[o.group]
		if !seen || before != position || asked == nil {
			continue
		}
		switch {
		case o.topic != "" && s.pullsInstead(o, asked):
			s.follow(&move{group: o.group, from: name, origin: o.topic, to: func(string) string { return message.PrefixRetry + o.group }})
		case o.topic == "" && s.popsInstead(o.group, name, asked):
			s.follow(&move{group: o.group, from: name, to: func(origin string) string { return s.PopTopic(o.group, origin) }})
		}
	}
	return waiting
}

// pullsInstead reports whether a group that has popped a topic now pulls it, and reads its pull retry topic.
func (s *Service) pullsInstead(o owner, asked *requests) bool {
	if s.opts.InPopMode(o.group, o.topic) {
		return false
	}
	if s.opts.Subscribes(o.group, message.PrefixRetry+o.group) {
		return s.opts.Subscribes(o.group, o.topic)
	}
	return asked.pulled.Load()
}

// popsInstead reports whether a group pops, and nobody reads its pull retry topic.
func (s *Service) popsInstead(group, name string, asked *requests) bool {
	if s.opts.Subscribes(group, name) || asked.pulled.Load() || s.popsDirectly(group, name) {
		return false
	}
	return asked.popped.Load() || s.holdsPop(group, name)
}

// sumOffsets adds up a group's positions in the queues of a topic, and the ends of these.
func (s *Service) sumOffsets(group, name string) (position, end int64) {
	for _, q := range s.opts.Store.Queues(name) {
		position, end = position+min(s.position(group, q), q.Max()), end+q.Max()
	}
	return position, end
}

// holdsPop reports whether a group waits in a pop for the original topic of one of its next pull retries.
func (s *Service) holdsPop(group, name string) (holds bool) {
	var v message.View
	for _, q := range s.opts.Store.Queues(name) {
		if u, ok := q.Unit(s.position(group, q)); ok {
			// The move reports an unreadable record.
			_ = s.opts.Store.With(u.CommitLogOffset, u.Size, &v, func() {
				origin, _ := message.PropertyGet(v.Properties, message.PropertyRetryTopic)
				holds = holds || s.opts.HoldsPop(group, s.ReadAs(group, string(origin), &v))
			})
		}
	}
	return holds
}

// popsDirectly reports whether a group names its pull retry topic in pops.
func (s *Service) popsDirectly(group, name string) bool {
	_, ok := s.opts.Pops.WindowOf(pop.Key{Group: group, Topic: name})
	return ok
}

// follow moves all waiting retries. After a failure a later look tries again.
func (s *Service) follow(m *move) {
	s.opts.Differences.Use(difference.RetriesFollowTheGroup)
	s.moving.Lock()
	defer s.moving.Unlock()
	for s.opts.Groups.Get(m.group) != nil && s.loop.Context().Err() == nil {
		more, err := s.moveBatch(m)
		if err != nil {
			s.opts.Log.WithError(err).WithField("topic", m.from).Warn("cannot move waiting retries; trying again")
		}
		if !more {
			return
		}
	}
}
