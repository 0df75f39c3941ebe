package lite

import (
	"fmt"

	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/store"
)

// Moved takes note that a request has set a group's offset in a topic. A reset also forgets the batch.
func (s *Service) Moved(groupName, name string, reset bool) {
	parent, lite, ok := lightname.SplitLite(name)
	if !ok {
		return
	}
	s.changes.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	if g := s.groups[groupKey{groupName, parent}]; g != nil {
		p := g.pair(lite)
		if reset {
			s.dropBatch(p)
		}
		s.review(p)
	}
}

// ResetAll moves a group to a time in ms, or to the end if the time is negative. A lite topic that the group does not
// follow gets an offset only if the move skips a message. ResetAll returns the sum of the new offsets, and may wait for
// the disk.
func (s *Service) ResetAll(config *subscription.Config, timestamp int64) (sum int64, err error) {
	key := groupKey{config.GroupName, subscription.LiteParent(config)}
	err = s.opts.Store.EachLight(lightname.PrefixOf(key.parent), "", func(name string, light store.LightQueue) bool {
		to := light.Max
		if q := s.opts.Store.Queue([]byte(name), 0); q != nil && timestamp >= 0 {
			to = s.opts.Store.OffsetByTime(q, timestamp, false)
		}
		if _, follows := s.follows(config, name); !follows && to <= light.Min {
			return true // a subscriber starts there anyway, and an offset would add the lite topic to the group's lag
		}
		sum += to
		s.mu.Lock()
		defer s.mu.Unlock()
		g := s.group(key)
		p := g.pair(name[len(g.prefix):])
		s.move(p, to)
		s.review(p)
		s.tidyGroup(g)
		return true
	})
	if err != nil {
		return sum, fmt.Errorf("lite: list the lite topics of %s: %w", key.parent, err)
	}
	return sum, nil
}
