package lite

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// Counts is what the service holds.
type Counts struct{ Clients, Subscriptions, Batches int64 }

// Counts returns what the service holds.
func (s *Service) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Counts{s.clients, s.subscriptions, s.batches}
}

// BoundTo returns the lite groups of a parent, by name.
func (s *Service) BoundTo(parent string) (groups []*subscription.Config) {
	for _, config := range s.opts.Groups.Rows() {
		if subscription.LiteParent(config) == parent {
			groups = append(groups, config)
		}
	}
	slices.SortFunc(groups, func(a, b *subscription.Config) int { return cmp.Compare(a.GroupName, b.GroupName) })
	return groups
}

// Waiting returns a lite topic that a client's next pop would get. If none is ready, Waiting returns the parent's name while a pop
// of the group is reading or a sweep runs.
func (s *Service) Waiting(groupName, parent, clientID string) (name string, from, to int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.findClient(groupKey{groupName, parent}, []byte(clientID))
	if c == nil {
		return "", 0, 0
	}
	if p, claim := s.next(c); p != nil {
		return p.name, claim.Offset, claim.End
	}
	if c.group.claimed > 0 || c.group.sweep.running {
		return parent, 0, 0
	}
	return "", 0, 0
}

// TopicInfo describes a lite topic, which need not exist.
func (s *Service) TopicInfo(parent, lite string) *remoting.LiteTopicInfo {
	info := &remoting.LiteTopicInfo{ParentTopic: parent, LiteTopic: lite, ShardingToBroker: true, Subscriber: []remoting.LiteSubscriber{}}
	if q, exists := s.opts.Store.Light(lightname.OfLite(parent, lite)); exists {
		info.TopicOffset = s.extent(q)
	}
	s.mu.Lock()
	for _, g := range s.byParent[parent] {
		if g.wildcard {
			info.Subscriber = append(info.Subscriber, remoting.LiteSubscriber{ClientID: "*", Group: g.name})
		} else if p := g.pairs[lite]; p != nil {
			for e := p.subscribers; e != nil; e = e.nextOfPair {
				info.Subscriber = append(info.Subscriber, remoting.LiteSubscriber{ClientID: e.client.id, Group: g.name})
			}
		}
	}
	s.mu.Unlock()
	slices.SortFunc(info.Subscriber, func(a, b remoting.LiteSubscriber) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.ClientID, b.ClientID))
	})
	return info
}

func (s *Service) extent(q store.LightQueue) remoting.LiteTopicOffset {
	return remoting.LiteTopicOffset{
		MinOffset: q.Min, MaxOffset: q.Max, LastUpdateTimestamp: q.LastStored + clock.WallOffsetMillis(s.opts.Clock),
	}
}

// ClientInfo describes a client. most limits the lite topics listed.
func (s *Service) ClientInfo(groupName, parent, clientID string, most int) *remoting.LiteClientInfo {
	info := &remoting.LiteClientInfo{ParentTopic: parent, Group: groupName, ClientID: clientID, LastAccessTime: -1, LiteTopicCount: -1}
	s.mu.Lock()
	if c := s.findClient(groupKey{groupName, parent}, []byte(clientID)); c != nil {
		info.LastAccessTime = c.seen + clock.WallOffsetMillis(s.opts.WireClock)
		info.LiteTopicCount, info.LiteTopicSet = 0, []string{}
		for _, e := range c.set {
			if !e.evicted() {
				info.LiteTopicCount++
				if len(info.LiteTopicSet) < most {
					info.LiteTopicSet = append(info.LiteTopicSet, e.pair.name)
				}
			}
			s.yield()
		}
	}
	s.mu.Unlock()
	slices.Sort(info.LiteTopicSet)
	return info
}

// PairInfo describes a group in one lite topic. It may wait for the disk.
func (s *Service) PairInfo(config *subscription.Config, lite string) *remoting.LiteGroupInfo {
	parent := subscription.LiteParent(config)
	info := &remoting.LiteGroupInfo{Group: config.GroupName, ParentTopic: parent, LiteTopic: lite, EarliestUnconsumedTimestamp: -1}
	at := place{name: lightname.OfLite(parent, lite)}
	at.LightQueue, _ = s.opts.Store.Light(at.name)
	var follows bool
	at.offset, follows = s.follows(config, at.name)
	if !follows || at.Max == 0 {
		return info
	}
	info.LiteTopicOffsetWrapper = &remoting.LiteOffsetWrapper{
		BrokerOffset: at.Max, ConsumerOffset: at.next(), LastTimestamp: s.storedAt(at.name, at.next()-1),
	}
	info.TotalLagCount = at.unread()
	if info.TotalLagCount > 0 {
		info.EarliestUnconsumedTimestamp = s.storedAt(at.name, at.next())
	}
	return info
}

// GroupInfo describes a group with the top lite topics by unread messages and by their age. It may wait for the disk.
func (s *Service) GroupInfo(config *subscription.Config, top int) (*remoting.LiteGroupInfo, error) {
	info := &remoting.LiteGroupInfo{Group: config.GroupName, ParentTopic: subscription.LiteParent(config), EarliestUnconsumedTimestamp: -1}
	longest, oldest := ranking{most: top, order: byUnread}, ranking{most: top, order: byAge}
	err := s.eachBehind(config, func(at place) {
		info.TotalLagCount += at.unread()
		s.locate(&at)
		longest.add(at)
		oldest.add(at)
	})
	info.LagCountTopK, info.LagTimestampTopK = s.lagsOf(longest.top()), s.lagsOf(oldest.top())
	if len(info.LagTimestampTopK) > 0 {
		info.EarliestUnconsumedTimestamp = info.LagTimestampTopK[0].EarliestUnconsumedTimestamp
	}
	return info, err
}

// eachBehind visits the lite topics in which a group has unread messages.
func (s *Service) eachBehind(config *subscription.Config, visit func(place)) error {
	_, err := s.eachFollowed(map[string]*subscription.Config{config.GroupName: config}, func(_ string, at place) {
		if at.unread() > 0 {
			visit(at)
		}
	})
	return err
}

func (s *Service) lagsOf(places []place) []remoting.LiteLag {
	lags := make([]remoting.LiteLag, len(places))
	for i, at := range places {
		_, lite, _ := lightname.SplitLite(at.name)
		lags[i] = remoting.LiteLag{LiteTopic: lite, LagCount: at.unread(), EarliestUnconsumedTimestamp: s.storedAt(at.name, at.next())}
	}
	return lags
}

// List returns a page of a parent's lite topics, after a name. config may be nil. It may wait for the disk.
func (s *Service) List(parent string, config *subscription.Config, after string, most int) (*remoting.LiteTopicList, error) {
	prefix := lightname.PrefixOf(parent)
	list := &remoting.LiteTopicList{Total: s.opts.Store.LightCount(prefix), Rows: []remoting.LiteTopicRow{}}
	err := s.opts.Store.EachLight(prefix, prefix+after, func(name string, q store.LightQueue) bool {
		if len(list.Rows) == most {
			list.Next = list.Rows[most-1].LiteTopic
			return false
		}
		row := remoting.LiteTopicRow{LiteTopic: strings.TrimPrefix(name, prefix), LiteTopicOffset: s.extent(q), ConsumerOffset: offset.None}
		if config != nil {
			if at, follows := s.follows(config, name); follows {
				row.ConsumerOffset, row.LagCount = at, unread(q, at)
			}
		}
		list.Rows = append(list.Rows, row)
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("lite: list the lite topics of %s: %w", parent, err)
	}
	return list, nil
}

// ListByLag returns up to most lite topics in which a group is furthest behind. It may wait for the disk.
func (s *Service) ListByLag(config *subscription.Config, most int) (*remoting.LiteTopicList, error) {
	prefix := lightname.PrefixOf(subscription.LiteParent(config))
	list := &remoting.LiteTopicList{Total: s.opts.Store.LightCount(prefix), Rows: []remoting.LiteTopicRow{}}
	longest := ranking{most: most, order: byUnread}
	err := s.eachBehind(config, longest.add)
	for _, at := range longest.top() {
		list.Rows = append(list.Rows, remoting.LiteTopicRow{
			LiteTopic: strings.TrimPrefix(at.name, prefix), LiteTopicOffset: s.extent(at.LightQueue), ConsumerOffset: at.offset,
			LagCount: at.unread(), EarliestUnconsumedTimestamp: s.storedAt(at.name, at.next()),
		})
	}
	return list, err
}

// ranking keeps the first of many places in bounded memory.
type ranking struct {
	most   int
	order  func(a, b place) int
	places []place
}

func byUnread(a, b place) int {
	return cmp.Or(cmp.Compare(b.unread(), a.unread()), cmp.Compare(a.name, b.name))
}

func byAge(a, b place) int { return cmp.Compare(a.logOffset, b.logOffset) }

func (r *ranking) add(at place) {
	r.places = append(r.places, at)
	if len(r.places) > 2*r.most {
		r.top()
	}
}

func (r *ranking) top() []place {
	slices.SortFunc(r.places, r.order)
	r.places = r.places[:min(len(r.places), r.most)]
	return r.places
}
