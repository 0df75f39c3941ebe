package retries

import (
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/broker/pop"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/message"
)

// Groups returns the groups that a pop retry topic of a topic can be named after.
func (s *Service) Groups(topicName string) (groups []string) {
	for _, config := range s.opts.Topics.All() {
		for o := range readings(config.TopicName) {
			if o.topic == topicName && !slices.Contains(groups, o.group) {
				groups = append(groups, o.group)
			}
		}
	}
	return groups
}

// Leave ends a group's use of a pop retry topic that another group claims too, and reports whether it is such a topic.
// The caller deletes any other.
func (s *Service) Leave(group, name string) (shared bool) {
	if !s.Shared(group, name) {
		return false
	}
	s.opts.Differences.Use(difference.RetriesHaveOneOwner)
	s.opts.Pops.DeleteWindows(group, name)
	for _, q := range s.opts.Store.Queues(name) {
		own := false
		// The visit cannot fail, and no reader gets an unreadable record.
		_, _ = s.opts.Store.Walk(q, 0, clock.Never, func(v *message.View) error {
			own = own || !IsForeign(v, group)
			return nil
		})
		// The offset outlives the group, so that a successor starts after these retries.
		if own {
			s.opts.Offsets.Commit([]byte(group), []byte(name), q.QueueID(), q.Max())
		}
	}
	return true
}

// DeleteGroup removes the retries of a deleted group. remove deletes a topic.
func (s *Service) DeleteGroup(group string, remove func(name string) error) error {
	s.moving.Lock()
	defer s.moving.Unlock()
	for _, name := range s.named(func(o owner) bool { return o.group == group }) {
		if name == message.PrefixRetry+group {
			// Tools delete this topic next, so it cannot stay for others.
			if err := s.rescue(name); err != nil {
				return err
			}
		} else if s.Leave(group, name) {
			continue
		}
		s.opts.Differences.Use(difference.SuccessorsInheritNothing)
		if err := remove(name); err != nil {
			return err
		}
	}
	return nil
}

// rescue moves the pop retries of other groups out of a topic, including those in flight. s.moving is held.
func (s *Service) rescue(name string) error {
	for o := range readings(name) {
		if o.topic == "" || !s.uses(o, name) {
			continue
		}
		own := pop.RetryTopic(o.group, o.topic, true)
		m := &move{group: o.group, from: name, origin: o.topic, to: func(string) string { return own }}
		if err := s.copyInFlight(m); err != nil {
			return err
		}
		for more := true; more; {
			var err error
			if more, err = s.moveBatch(m); err != nil {
				return err
			}
		}
	}
	return nil
}

// copyInFlight copies the retries that a group has popped and not acknowledged. They are delivered again.
func (s *Service) copyInFlight(m *move) error {
	if s.opts.Pops.InFlight(m.group, m.from) == 0 {
		return nil
	}
	for _, q := range s.opts.Store.Queues(m.from) {
		k := pop.Key{Group: m.group, Topic: m.from, QueueID: q.QueueID()}
		for at, end := q.Min(), s.position(m.group, q); at < end; at++ {
			if _, _, inFlight := s.opts.Pops.Flight(k, at); !inFlight {
				continue
			}
			if err := s.copyAt(m, q, at); err != nil {
				return err
			}
		}
	}
	if err := s.opts.Store.Flush(); err != nil {
		return fmt.Errorf("retries: %w", err)
	}
	return nil
}
