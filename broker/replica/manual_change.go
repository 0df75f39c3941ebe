package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
)

func (p *manual) promote(ctx context.Context, change Change) error {
	group := p.survey(ctx)
	var err error
	if master := masterOf(group); master != nil {
		err = p.m.succeed(ctx, master)
	} else {
		err = p.checkOrphan(group)
	}
	if err != nil {
		if !change.Force || ctx.Err() != nil {
			return err
		}
		p.m.opts.Log.WithField("despite", err.Error()).Warn("promoting by force")
	}
	p.m.unfollow()
	v, before := p.m.view(), p.saved
	if v.stale {
		return errReopening
	}
	epoch := max(before.Epoch, v.broker.Topics().DataVersion().StateVersion)
	if len(group) > 0 {
		epoch = max(epoch, group[0].Epoch)
	}
	if err := p.save(0, epoch+1); err != nil {
		return err
	}
	if err := p.m.lead(0, epoch+1, settings(v.broker.Config(), 0), nil); err != nil {
		return errors.Join(err, p.save(before.BrokerID, before.Epoch))
	}
	p.mostSlaves.Store(0)
	return nil
}

// checkOrphan returns nil if no master answers because the last one has left this slave everything.
func (p *manual) checkOrphan(group []peer) error {
	own, answered := p.m.Status(), 0
	for _, other := range group {
		if other.Upstream != nil && other.Upstream.Connected {
			return fmt.Errorf("the slave %s is still connected to the master %s", other.addr, other.MasterAddress)
		}
		if cmp.Or(cmp.Compare(other.Epoch, own.Epoch), cmp.Compare(other.MaxOffset, own.MaxOffset)) > 0 {
			return fmt.Errorf("the slave %s has more of the log; promote that one", other.addr)
		}
		if _, known := p.saved.Peers[other.addr]; known && other.native {
			answered++
		}
	}
	last := p.m.view().farewell
	if (last != nil && last.MaxOffset == own.MaxOffset) || (answered > 0 && answered == len(p.saved.Peers)) {
		return nil
	}
	return errors.New("no master answers; it may still run, or have messages that this slave lacks. " +
		"Make sure that it is stopped, then promote with --force")
}

func (p *manual) demote(ctx context.Context, change Change) error {
	p.hint(change.Successor)
	group := p.survey(ctx)
	slaves := slavesOf(group)
	if change.Successor != "" {
		i := slices.IndexFunc(group, func(other peer) bool { return other.Address == change.Successor })
		if i < 0 {
			return fmt.Errorf("cannot reach the successor at %s; check its brokerIP1", change.Successor)
		}
		slaves = []string{group[i].addr}
	}
	defer p.m.resume()
	complete, results := p.m.handOver(ctx, slaves)
	switch {
	case change.Force:
	case change.Successor != "" && results[0] != nil:
		return results[0]
	case len(complete) == 0:
		return errors.New("no slave has the whole log; start one, or demote with --force")
	}
	id := cmp.Or(change.BrokerID, p.freeID(group, change.Successor))
	if err := p.save(id, p.saved.Epoch); err != nil {
		return err
	}
	p.m.activate()
	p.m.stepDown(id, change.Successor, "it was demoted")
	return nil
}

func (p *manual) leave(ctx context.Context) error {
	// A survey waits for every silent address.
	if len(p.slaves) < len(p.m.Status().Slaves) {
		p.slaves = slavesOf(p.survey(ctx))
	}
	if complete, _ := p.m.handOver(ctx, p.slaves); len(complete) == 0 {
		return errors.New("no slave has the whole log")
	}
	return nil
}
