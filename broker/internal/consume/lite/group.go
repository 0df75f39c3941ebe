package lite

import (
	"slices"

	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
)

// groupKey includes the parent, because a client may subscribe while the group is bound to no parent or to another.
type groupKey struct{ name, parent string }

// group is the state of a lite group, and is dropped with the group's last client and pair.
type group struct {
	groupKey
	prefix   string // of the parent's light queues
	clients  map[string]*Client
	pairs    map[string]*pair // by lite topic
	claimed  int              // pairs that pops are reading
	wildcard bool             // the group is a wildcard group and has members
	shared   readyList        // of a wildcard group
	sweep    sweep
	sweeps   int // counts the sweeps started
}

// Client is a member of a lite group.
type Client struct {
	id       string
	group    *group
	conn     remoting.Conn     // of the last request that added lite topics; may be nil
	set      map[string]*entry // by lite topic
	ready    readyList
	batches  map[*batch]struct{} // that are out
	attempt  string              // of the last pop that got a batch
	seen     int64               // on the wire clock
	round    uint32              // counts the complete sets received
	complete bool                // the client has sent a complete set: the list of all its subscriptions
	gone     bool
}

// ID returns the client ID.
func (c *Client) ID() string { return c.id }

// list returns where the client's pops look.
func (c *Client) list() *readyList {
	if c.group.wildcard {
		return &c.group.shared
	}
	return &c.ready
}

// minCeiling is the lowest value of admit's ceiling on clients plus subscriptions. A complete set may exceed
// Settings.MaxSubscriptions up to the ceiling, because the set only restores what was granted before.
const minCeiling = 2_000_000

// admit refuses more clients and subscriptions above the ceiling. s.mu is held.
func (s *Service) admit() error {
	if ceiling := max(minCeiling, 2*s.settings.Load().MaxSubscriptions); s.clients+s.subscriptions >= ceiling {
		return remoting.Errorf(remoting.LiteSubscriptionQuotaExceeded,
			"the broker holds %d lite clients and subscriptions: raise maxLiteSubscriptionCount", ceiling)
	}
	return nil
}

// client finds or creates a client, and notes that it is alive. s.mu is held.
func (s *Service) client(key groupKey, id []byte, wildcard bool) (*Client, error) {
	c := s.findClient(key, id)
	if c == nil {
		if err := s.admit(); err != nil {
			return nil, err
		}
		g := s.group(key)
		c = &Client{id: string(id), group: g, set: make(map[string]*entry), batches: make(map[*batch]struct{})}
		c.ready.key = g.prefix + "@" + c.id
		g.clients[c.id] = c
		s.clients++
		if s.clients == 1 {
			s.loop.Wake() // the loop must plan the check for silent clients
		}
	}
	c.seen = s.opts.WireClock.NowMillis()
	s.setWildcard(c.group, wildcard)
	return c, nil
}

func (s *Service) findClient(key groupKey, id []byte) *Client {
	if g := s.groups[key]; g != nil {
		return g.clients[string(id)]
	}
	return nil
}

// group finds or creates a group. s.mu is held.
func (s *Service) group(key groupKey) *group {
	g := s.groups[key]
	if g == nil {
		g = &group{groupKey: key, prefix: lightname.PrefixOf(key.parent), clients: make(map[string]*Client), pairs: make(map[string]*pair)}
		g.shared.key = g.prefix + "*"
		s.groups[key] = g
		s.byParent[key.parent] = append(s.byParent[key.parent], g)
	}
	return g
}

// groupsOf returns a list that stays valid while s.mu is released.
func (s *Service) groupsOf(parent string) []*group { return slices.Clone(s.byParent[parent]) }

// tidyGroup removes a group that holds nothing. s.mu is held.
func (s *Service) tidyGroup(g *group) {
	if len(g.clients) > 0 || len(g.pairs) > 0 || s.groups[g.groupKey] != g {
		return
	}
	delete(s.groups, g.groupKey)
	s.byParent[g.parent] = slices.DeleteFunc(s.byParent[g.parent], func(other *group) bool { return other == g })
	if len(s.byParent[g.parent]) == 0 {
		delete(s.byParent, g.parent)
	}
}

// dropClient forgets a client and ends its batches and its held pops. s.control and s.mu are held.
func (s *Service) dropClient(c *Client) {
	g := c.group
	c.gone = true
	delete(g.clients, c.id)
	s.clients--
	s.opts.Polls.WakeAll(c.list().key, g.name)
	if len(g.clients) == 0 {
		s.setWildcard(g, false)
	}
	for lite := range c.set {
		s.unsubscribe(c, lite)
		s.yield()
	}
	for b := range c.batches {
		s.endBatch(b)
		s.yield()
	}
	s.tidyGroup(g)
}

// dropSilent forgets the clients that have neither popped nor subscribed for a while.
func (s *Service) dropSilent(plan *due.Plan) {
	now, settings := s.opts.WireClock.NowMillis(), s.settings.Load()
	s.mu.Lock()
	idle, check := len(s.groups) == 0, now >= s.nextSetCheck
	if check {
		s.nextSetCheck = now + settings.SetCheckMs
	}
	next := s.nextSetCheck
	s.mu.Unlock()
	if idle {
		return
	}
	plan.WakeAtWire(next)
	if !check {
		return
	}
	s.control.Lock()
	defer s.control.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range s.groups {
		for _, c := range g.clients {
			if now-c.seen > settings.SetTimeoutMs {
				clear(c.batches) // the batches stay out: the client may still be working
				s.dropClient(c)
			}
			s.yield()
		}
		s.tidyGroup(g)
	}
}

// wake resumes a pop and a notification that wait for a list. s.mu is held.
func (s *Service) wake(g *group, list *readyList) {
	s.opts.Polls.Wake(list.key, g.name, longpoll.AnyQueue)
}
