package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// manual is the policy without a controller: the configuration names the first master, and operators the later ones.
// Each promotion starts a higher epoch, and a master that meets one steps down.
type manual struct {
	m       *Member
	saved   savedRole
	unsaved bool        // the file lacks a step down
	slaves  []string    // of the last step
	hints   chan string // addresses for the next survey

	mostSlaves atomic.Int64  // that were connected at once
	unanswered tasks.Failure // why a broker failed in the last survey
}

func newManual(m *Member) (*manual, error) {
	c := m.opts.Config
	saved, err := loadRole(m.opts.FS, c.BrokerID)
	if err != nil {
		return nil, err
	}
	if (saved.BrokerID == 0) != (c.BrokerID == 0) {
		m.opts.Log.WithField("brokerId", saved.BrokerID).WithField("file", roleFile).
			Warn("the broker was promoted or demoted; that overrides brokerId and brokerRole until brokerId is edited")
	}
	m.update(func(v *view) {
		v.id, v.epoch = saved.BrokerID, saved.Epoch
		switch {
		case saved.BrokerID > 0:
			v.mode, v.role = Plain, Slave
		case c.HAListenPort == config.NoHAPort:
		case len(saved.Peers) > 0 || saved.edited || settings(c, 0).InSyncReplicas > 1:
			v.mode, v.role = Plain, Unknown // until it has looked for a successor
		}
	})
	return &manual{m: m, saved: saved, hints: make(chan string, maxPeers)}, nil
}

func (p *manual) hint(addr string) {
	select {
	case p.hints <- addr:
	default:
	}
	p.m.wake()
}

func (p *manual) close() {}

func (p *manual) giveUpSlaves(context.Context) error { return nil }

func (p *manual) step(ctx context.Context) error {
	before := p.m.view()
	group := p.survey(ctx)
	if err := ctx.Err(); err != nil {
		return err
	}
	return cmp.Or(p.act(ctx, group, before.finalOffset), p.remember(group))
}

// act carries out the decision about a survey. earlier is the finalOffset from before the survey.
func (p *manual) act(ctx context.Context, group []peer, earlier *finalOffset) error {
	own := p.m.Status()
	switch next, other := nextWithPeers(&own, group); next {
	case unfollow:
		p.m.unfollow()
		p.m.update(func(v *view) { v.master = "" })
	case announce:
		_, err := p.m.askHAAddress(ctx, other)
		return errors.Join(err, failure(health.Degraded, "stop it, and promote a slave if no other master runs",
			"the master %s is of epoch %d, but this slave has followed epoch %d", other.addr, other.Epoch, own.Epoch))
	case follow:
		return p.follow(other, group, earlier)
	case stepDown:
		id := p.freeID(group, "")
		p.m.stepDown(id, "", fmt.Sprintf("%s is a %s of epoch %d", other.addr, other.Role, other.Epoch))
		p.saved.BrokerID, p.saved.edited = id, false
		p.unsaved = true
	case lead, keepLeading:
		return p.lead(&own, group)
	}
	return nil
}

// survey returns the other brokers of the group that answer, those of the latest epoch first.
func (p *manual) survey(ctx context.Context) (group []peer) {
	named := p.m.registered(ctx)
	if p.saved.BrokerID > 0 && !slices.Contains(slices.Collect(maps.Values(named)), 0) {
		named[brokerBelow(p.m.opts.Config.HAMasterAddress)] = 0
	}
	for len(p.hints) > 0 {
		named[<-p.hints] = 0
	}
	own := p.m.Status()
	named[own.MasterAddress] = 0
	known := maps.Clone(named)
	maps.Copy(known, p.saved.Peers)
	delete(known, "")
	delete(known, own.Address)
	addrs := slices.Sorted(maps.Keys(known))
	nameServers, _ := p.m.opts.Host.NameServers()
	p.m.peers.pool.Retain(slices.Concat(addrs, nameServers))
	var refusal error
	for _, found := range tasks.Map(addrs, func(addr string) peer { return p.m.peers.examine(ctx, addr) }) {
		// A remembered address may belong to another installation by now.
		_, current := named[found.addr]
		again := slices.ContainsFunc(group, func(other peer) bool { return other.Address == found.Address })
		switch {
		case found.err != nil && current:
			refusal = fmt.Errorf("%s: %w", found.addr, found.err)
		case found.err != nil || again || found.BrokerName != own.BrokerName || found.Address == own.Address:
		case current || found.LogID == own.LogID:
			group = append(group, found)
		}
	}
	p.unanswered.Note(refusal)
	slices.SortStableFunc(group, func(a, b peer) int { return cmp.Compare(b.Epoch, a.Epoch) })
	return group
}

func (p *manual) follow(master *peer, group []peer, earlier *finalOffset) error {
	if earlier != nil && master.Writable && p.m.view().finalOffset == earlier {
		p.m.update(func(v *view) { v.finalOffset = nil })
	}
	p.m.follow(upstream{master.addr, master.Epoch}, false)
	if master.Epoch > p.saved.Epoch && p.m.view().follower.connected() {
		if err := p.save(p.saved.BrokerID, master.Epoch); err != nil {
			return err
		}
		p.m.setRole(func(v *view) { v.epoch = master.Epoch })
	}
	if twin := find(group, func(other peer) bool { return other.BrokerID == p.saved.BrokerID }); twin != nil {
		return failure(health.Degraded, "give one of them another brokerId",
			"%s has brokerId=%d too", twin.addr, p.saved.BrokerID)
	}
	return nil
}

func (p *manual) lead(own *Status, group []peer) error {
	// Only now is it clear that this is not a copy of a slave's store beside a running master.
	edited := p.saved.edited
	if edited {
		if err := p.save(0, p.saved.Epoch+1); err != nil {
			return err
		}
	}
	if own.Role != Master {
		if err := p.m.lead(0, p.saved.Epoch, settings(p.m.view().broker.Config(), 0), nil, edited); err != nil {
			return err
		}
	}
	if p.m.opts.Config.HAListenPort != config.NoHAPort {
		if err := p.m.openPort(); err != nil {
			return err
		}
	}
	p.slaves = slavesOf(group)
	if len(own.Slaves) < len(p.slaves) && own.Epoch > 0 {
		p.m.invite(p.slaves)
	}
	if rival := masterOf(group); rival != nil {
		return failure(health.Degraded, "stop one of them, or give it another brokerName",
			"%s is a master of %s too", rival.addr, own.BrokerName)
	}
	return nil
}

// freeID returns the lowest slave id that no known broker has. A successor is about to give up its own.
func (p *manual) freeID(group []peer, successor string) int64 {
	ids := p.saved.peersWith(group)
	for _, other := range group {
		if other.Address == successor {
			delete(ids, other.addr)
		}
	}
	id := int64(1)
	for taken := slices.Collect(maps.Values(ids)); slices.Contains(taken, id); {
		id++
	}
	return id
}
