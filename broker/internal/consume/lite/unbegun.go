package lite

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// unbegunCache holds the last result of Unbegun, because counting visits every lite topic of the parents.
type unbegunCache struct {
	mu       sync.Mutex // one count at a time; guards all below
	backlogs []remoting.Backlog
	groups   map[string]*subscription.Config
	version  lagVersion
	until    int64 // on the wire clock: until then, backlogs is used even if the version has changed
}

// Unbegun counts, for each parent, the unexpired messages of the lite topics in which no lite group has an offset. No lag
// shows these messages while the subscribers are away. A parent with a wildcard group is left out, because that group's
// lag includes every lite topic. An empty result is exact. Unbegun may wait for the disk.
func (s *Service) Unbegun() ([]remoting.Backlog, error) {
	c := &s.unbegunCounts
	c.mu.Lock()
	defer c.mu.Unlock()
	groups := s.liteGroups()
	version := s.lagVersion()
	version.logEnd = s.opts.Store.Published()
	for parent := range subscribingGroups(groups) {
		if s.mayExpire(parent) {
			version.nowMs, version.topicTTLs = s.opts.Clock.NowMillis(), s.opts.Topics.MessageTTLChanges()
		}
	}
	current := version == c.version || s.opts.WireClock.NowMillis() < c.until
	if current && maps.Equal(groups, c.groups) {
		return slices.Clone(c.backlogs), nil
	}
	var backlogs []remoting.Backlog
	var pairs int64
	for parent, names := range subscribingGroups(groups) {
		backlog, err := s.unbegunIn(parent, names)
		if err != nil {
			return nil, err
		}
		if backlog.Messages > 0 {
			backlogs = append(backlogs, backlog)
		}
		pairs += int64(len(names) * s.opts.Store.LightCount(lightname.PrefixOf(parent)))
	}
	c.backlogs, c.groups = backlogs, groups
	c.version, c.until = version, 0
	if len(backlogs) > 0 && pairs > smallMeasurement {
		c.until = s.opts.WireClock.NowMillis() + pairs/pairsPerMs
	}
	return slices.Clone(backlogs), nil
}

// subscribingGroups returns the groups of each parent that has no wildcard group.
func subscribingGroups(groups map[string]*subscription.Config) map[string][]string {
	byParent := make(map[string][]string)
	for name, config := range groups {
		parent := subscription.LiteParent(config)
		byParent[parent] = append(byParent[parent], name)
	}
	for _, config := range groups {
		if attributes := subscription.LiteOf(config); attributes.Wildcard {
			delete(byParent, attributes.Parent)
		}
	}
	return byParent
}

func (s *Service) unbegunIn(parent string, groups []string) (remoting.Backlog, error) {
	backlog, prefix := remoting.Backlog{Topic: parent}, lightname.PrefixOf(parent)
	err := s.opts.Store.EachLight(prefix, "", func(name string, q store.LightQueue) bool {
		begun := slices.ContainsFunc(groups, func(group string) bool { return s.committed(group, name) != offset.None })
		if begun {
			return true
		}
		alive := q.Max - q.Min - s.passExpired(&place{name: name, LightQueue: q, offset: offset.None})
		if alive == 0 {
			return true
		}
		if backlog.Messages == 0 {
			backlog.LiteTopic = name[len(prefix):]
		}
		backlog.Messages += alive
		return true
	})
	if err != nil {
		return backlog, fmt.Errorf("lite: list the lite topics of %s: %w", parent, err)
	}
	return backlog, nil
}
