package lite

import (
	"github.com/wheelmq/wheelmq/broker/due"
	"github.com/wheelmq/wheelmq/store"
)

const (
	// maxShared bounds the list of a wildcard group. A sweep finds what does not fit.
	maxShared = 32_768
	// One pass of the loop looks at up to maxSeen lite topics of a parent, and acts on up to maxFound.
	maxSeen, maxFound = 16_384, 1024
	// sweepAhead is how much of the list may be left when a sweep adds more.
	sweepAhead = 2 * maxFound
	// retryMs is the pause after a scan has failed.
	retryMs = 1000
)

// scanStep bounds one step of a scan.
type scanStep struct {
	seen int
	cut  bool // lite topics may be left
}

func (s *scanStep) goesOn(found int) bool {
	s.seen++
	s.cut = s.seen == maxSeen || found == maxFound
	return !s.cut
}

// sweep is the progress of a wildcard group's scan over the parent's lite topics.
type sweep struct {
	running bool
	again   bool   // another sweep must follow, for a lite topic that did not fit in the list
	after   string // the last light queue visited
	waitsAt int64  // the sweep goes on when readyList.removed reaches this number
}

// setWildcard follows a group's attribute. s.mu is held.
func (s *Service) setWildcard(g *group, wildcard bool) {
	if g.wildcard == wildcard {
		return
	}
	for _, c := range g.clients { // held pops would wait for the wrong list
		s.opts.Polls.WakeAll(c.list().key, g.name)
	}
	g.wildcard = wildcard
	if wildcard {
		s.startSweep(g)
		return
	}
	s.endSweep(g)
	for g.shared.head != nil {
		p := g.shared.head.pair
		g.shared.remove(p.shared)
		p.shared = nil
		p.tidy()
	}
}

// startSweep makes sure that a sweep looks at every lite topic from now on. s.mu is held.
func (s *Service) startSweep(g *group) {
	if g.sweep.running {
		g.sweep.again = true
		return
	}
	g.sweep = sweep{running: true, waitsAt: g.shared.added - sweepAhead}
	g.sweeps++
	s.sweeping[g] = struct{}{}
	s.loop.Wake()
}

func (s *Service) endSweep(g *group) {
	g.sweep = sweep{}
	delete(s.sweeping, g)
}

// feedSweep lets a sweep go on once its group's list is short. s.mu is held.
func (s *Service) feedSweep(g *group) {
	if g.sweepMayGoOn() {
		s.loop.Wake()
	}
}

func (g *group) sweepMayGoOn() bool { return g.sweep.running && g.shared.removed >= g.sweep.waitsAt }

// sweep advances the sweep of each group whose ready list is short.
func (s *Service) sweep(plan *due.Plan) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for g := range s.sweeping {
		if !g.sweepMayGoOn() {
			continue
		}
		if err := s.sweepStep(g); err != nil {
			s.opts.Log.WithError(err).WithField("group", g.name).Error("cannot list the lite topics of a wildcard group")
			plan.WakeAtWire(s.opts.WireClock.NowMillis() + retryMs)
			continue
		}
		plan.Again = plan.Again || g.sweepMayGoOn()
	}
}

// sweepStep releases s.mu while it reads.
func (s *Service) sweepStep(g *group) error {
	from, last := g.sweep.after, ""
	var step scanStep
	var behind []string
	started := g.sweeps
	s.mu.Unlock()
	err := s.opts.Store.EachLight(g.prefix, from, func(name string, q store.LightQueue) bool {
		if unread(q, s.committed(g.name, name)) > 0 {
			behind = append(behind, name[len(g.prefix):])
		}
		last = name
		return step.goesOn(len(behind))
	})
	s.mu.Lock()
	if err != nil || !g.sweep.running || g.sweeps != started {
		return err
	}
	g.sweep.after = last
	for _, lite := range behind {
		p := g.pair(lite)
		if p.shared == nil && unread(s.position(p)) > 0 && !p.blocked() {
			s.share(p, atBack)
		}
		p.tidy()
	}
	if len(behind) > 0 {
		g.sweep.waitsAt = g.shared.added - sweepAhead
	}
	if step.cut {
		return nil
	}
	again := g.sweep.again
	s.endSweep(g)
	if again {
		s.startSweep(g)
	} else {
		s.opts.Polls.WakeAll(g.shared.key, g.name) // pops without a poll time wait for the end of the sweep
	}
	return nil
}
