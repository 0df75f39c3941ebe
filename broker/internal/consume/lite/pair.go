package lite

import (
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/store"
)

// pair is a group in one lite topic. It exists while it has a subscriber, a batch or a place in a list.
type pair struct {
	name        string // of the light queue
	group       *group
	subscribers *entry // the first
	shared      *entry // the pair's place in the list of a wildcard group
	batch       *batch // the messages that were delivered and are not all acknowledged
	claimed     bool   // a pop is reading the lite topic
}

func (p *pair) lite() string { return p.name[len(p.group.prefix):] }

// pair finds or creates a pair. The caller must end with review, offer or tidy.
func (g *group) pair(lite string) *pair {
	if p := g.pairs[lite]; p != nil {
		return p
	}
	return g.newPair(lite)
}

func (g *group) newPair(lite string) *pair {
	p := &pair{name: g.prefix + lite, group: g}
	g.pairs[p.lite()] = p
	return p
}

// tidy removes a pair that holds nothing.
func (p *pair) tidy() {
	if p.subscribers == nil && p.shared == nil && p.batch == nil && !p.claimed {
		delete(p.group.pairs, p.lite())
	}
}

// blocked reports whether a pop or a consumer has the pair's next messages.
func (p *pair) blocked() bool { return p.claimed || (p.batch != nil && p.batch.isOut()) }

// committed returns a group's offset in a light queue, or offset.None.
func (s *Service) committed(group, name string) int64 {
	return s.opts.Offsets.Query([]byte(group), []byte(name), 0)
}

// commit sets the offset of a pair. It fails only if the pair has no offset yet and the table is full. s.mu is held.
func (s *Service) commit(p *pair, at int64) (stored bool) {
	if s.opts.Offsets.Resetting() {
		s.opts.Offsets.FollowReset(p.group.name, p.name, 0) // after a reset, the table ignores commits until this call
	}
	s.changes.Add(1)
	return s.opts.Offsets.Commit([]byte(p.group.name), []byte(p.name), 0, at) == offset.Stored
}

// position returns a pair's light queue and offset, which may be offset.None. It drops the pair's batch if the queue was
// deleted or recreated, or the offset has moved. s.mu is held.
func (s *Service) position(p *pair) (q store.LightQueue, at int64) {
	q, exists := s.opts.Store.Light(p.name)
	if !exists {
		s.dropBatch(p)
		return store.LightQueue{}, offset.None
	}
	at = s.committed(p.group.name, p.name)
	if b := p.batch; b != nil && (b.born != q.Born || b.first != at) {
		s.dropBatch(p)
	}
	return q, at
}

// unread returns the number of messages from an offset on. The offset may be offset.None.
func unread(q store.LightQueue, at int64) int64 { return max(0, q.Max-max(at, q.Min)) }

// review adds a ready pair to the ready lists, and removes the pair if it is not ready. s.mu is held.
func (s *Service) review(p *pair) { s.reviewAt(p, atBack) }

func (s *Service) reviewAt(p *pair, where end) {
	if unread(s.position(p)) > 0 && !p.blocked() {
		s.offer(p, where)
		return
	}
	p.withdraw()
	p.tidy()
}

// offer puts a pair that has unread messages into the list of each subscriber, unless the pair is blocked. s.mu is held.
func (s *Service) offer(p *pair, where end) {
	if p.blocked() {
		return
	}
	g := p.group
	for e := p.subscribers; e != nil; e = e.nextOfPair {
		if !e.listed {
			e.client.ready.add(e, where)
			s.wake(g, &e.client.ready)
		}
	}
	switch {
	case !g.wildcard || p.shared != nil:
	case g.shared.length() >= maxShared && where == atBack:
		s.startSweep(g)
	default:
		s.share(p, where)
	}
	p.tidy()
}

// share puts a pair into the list of its wildcard group. s.mu is held.
func (s *Service) share(p *pair, where end) {
	p.shared = &entry{pair: p}
	p.group.shared.add(p.shared, where)
	s.wake(p.group, &p.group.shared)
}

// withdraw takes a pair out of all lists.
func (p *pair) withdraw() {
	for e := p.subscribers; e != nil; e = e.nextOfPair {
		e.client.ready.remove(e)
	}
	if p.shared != nil {
		p.group.shared.remove(p.shared)
		p.shared = nil
	}
}
