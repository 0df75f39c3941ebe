package lite

import (
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/lightname"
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

// ResetAll moves a group, in every lite topic that it follows, to a time in ms, or to the end for a negative one. It
// returns the sum of the new offsets, and may wait for the disk.
func (s *Service) ResetAll(config *subscription.Config, timestamp int64) (sum int64, err error) {
	key := groupKey{config.GroupName, subscription.LiteParent(config)}
	moved := make(map[string]bool) // a lite topic that gets its first offset is visited again
	_, err = s.eachFollowed(map[string]*subscription.Config{key.name: config}, func(_ string, at place) {
		if moved[at.name] {
			return
		}
		if at.offset == offset.None {
			moved[at.name] = true
		}
		to := at.Max
		if q := s.opts.Store.Queue([]byte(at.name), 0); q != nil && timestamp >= 0 {
			to = s.opts.Store.OffsetByTime(q, timestamp, false)
		}
		sum += to
		s.mu.Lock()
		defer s.mu.Unlock()
		g := s.group(key)
		p := g.pair(at.name[len(g.prefix):])
		s.move(p, to)
		s.review(p)
		s.tidyGroup(g)
	})
	return sum, err
}
