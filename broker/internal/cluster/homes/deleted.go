package homes

import (
	"context"
	"errors"

	"github.com/wheelmq/wheelmq/internal/base/calllimit"
)

var errDeleted = errors.New("the topic has been deleted")

// DeleteTopic has the loop forget a deleted topic.
func (s *Service) DeleteTopic(name string) {
	if _, known := s.topics.Load(name); known || len(s.opts.Members.Of(name)) > 0 {
		s.topic(name).deleted.Store(true)
		s.review(name)
	}
}

// dropDeleted forgets each group that has deleted the topic too, and drops the topic's state once no group is left. A group
// that still has the topic may hold keys, which matter if the topic is created again. The next look repeats what fails.
func (s *Service) dropDeleted(ctx context.Context, t *topicState) {
	ctx, cancel := calllimit.Context(ctx, goneTimeout)
	defer cancel()
	var absent []string
	for _, group := range s.opts.Members.Of(t.name) {
		var a answer
		if s.askOne(ctx, group, &question{From: s.opts.Peers.Self, Topic: t.name}, &a) == nil && a.Rank == Absent {
			absent = append(absent, group)
		}
	}
	if !s.opts.Lacks(t.name) || s.opts.Members.Update(ctx, t.name, nil, absent) != nil {
		return
	}
	// The topic may have been created again during the update. Its next survey then finds the groups again.
	t.dropped.Store(s.opts.Lacks(t.name) && len(s.opts.Members.Of(t.name)) == 0)
	t.replace(nil)
	if t.dropped.Load() {
		s.topics.Delete(t.name)
	}
}
