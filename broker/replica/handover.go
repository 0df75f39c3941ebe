package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/ha"
	"github.com/wheelmq/wheelmq/internal/base/calllimit"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
)

const (
	// changeTimeout bounds a promotion or a demotion.
	changeTimeout = 20 * time.Second
	// finishTimeout bounds the wait for sends in progress, which may wait for another broker group.
	finishTimeout = 500 * time.Millisecond
	// flushTimeout bounds the wait for buffered records, which may wait for a missing slave.
	flushTimeout = time.Second
	// catchUpTimeout bounds each of the two waits of a hand-over: for the log, and for the tables.
	catchUpTimeout = 3 * time.Second
	// rejoinTimeout is how long after a hand-over a slave may still be on its way to the new master.
	rejoinTimeout = 10 * time.Second
	// routesTimeout is shorter than the time for which sends are held.
	routesTimeout = 500 * time.Millisecond
)

var errHandingOver = errors.New("the master is handing over to a slave")

// Promote makes this broker the master. Without change.Force it first takes everything from the current master and
// makes that a slave, and it fails if a message could be lost. With change.Force a master stops waiting for its slaves
// to get the end of its log.
func (m *Member) Promote(ctx context.Context, change Change) (Status, error) {
	began := m.view().handOverAt // a failed attempt may be a hand-over of its own
	_, err := m.become(ctx, Master, change.Force, func(ctx context.Context) error {
		if change.Site && !change.Force && m.opts.Config.HAListenPort != config.NoHAPort {
			if err := m.probePort(); err != nil {
				return fmt.Errorf("%w, or specify another broker: wheelmq promote --site HOST:PORT", err)
			}
		}
		return m.policy().promote(ctx, change)
	})
	// The request cannot wait here: a former master reopens its store, which waits for the requests. The caller repeats it.
	if errors.Is(err, errReopening) || (err != nil && !change.Site && time.Since(began) < rejoinTimeout) {
		return m.Status(), notYetError{err}
	}
	if err == nil && !m.AwaitInherited() && change.Force {
		err = m.duringTurn(ctx, m.forceInherited)
	}
	return m.Status(), err
}

// A notYetError is a failure that is expected to pass within seconds.
type notYetError struct{ error }

func (e notYetError) Unwrap() error { return e.error }

// Demote makes this broker a slave once another one has everything. A controller then elects that one; without a
// controller the group has no master until the next Promote.
func (m *Member) Demote(ctx context.Context, change Change) (Status, error) {
	if change.BrokerID < 0 {
		return m.Status(), fmt.Errorf("brokerId=%d: a slave needs an id above 0", change.BrokerID)
	}
	if _, slave := m.Master(); slave && change.Successor != "" {
		return m.Status(), errDeposed
	}
	return m.become(ctx, Slave, false, func(ctx context.Context) error { return m.policy().demote(ctx, change) })
}

func (m *Member) become(ctx context.Context, role Role, force bool, change func(context.Context) error) (Status, error) {
	v := m.view()
	if v.role == role {
		if role == Master && v.isOutranked() {
			return m.Status(), errReopening // its next step makes it a slave, so the caller must repeat the promotion
		}
		return m.Status(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	err := m.duringTurn(ctx, func(ctx context.Context) error {
		// A controller that refuses to name a role may still elect by force.
		if now := m.view().role; now != v.role || (now == Unknown && (!force || v.mode != Controlled)) {
			return errors.New("the broker's role is not determined yet; try again")
		}
		return change(ctx)
	})
	for now := m.view(); err == nil && now.role != role; now = m.view() {
		if !tasks.PauseOr(ctx, changeTimeout, now.replaced) || v.open.Err() != nil {
			err = fmt.Errorf("the broker is not the %s yet; check /health", role)
		}
	}
	return m.Status(), err
}

// duringTurn runs f between two steps. It gives up when the broker closes, which waits for its requests.
func (m *Member) duringTurn(ctx context.Context, f func(context.Context) error) error {
	m.mu.Lock()
	v := m.view()
	usable := v.broker != nil && m.ctx.Err() == nil
	if usable {
		m.tasks.Add(1)
		defer m.tasks.Done()
	}
	m.mu.Unlock()
	switch {
	case m.opts.Host == nil:
		return errNoHAPort
	case !usable:
		return errReopening
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(v.open, cancel)()
	if err := m.awaitTurn(ctx); err != nil {
		return fmt.Errorf("another role change is in progress: %w", err)
	}
	defer m.wake()
	defer m.endTurn()
	if m.view().stale {
		return errReopening
	}
	return f(ctx)
}

var errNoHAPort = fmt.Errorf("this broker does not accept slaves (haListenPort=%d)", config.NoHAPort)

// A finalOffset is the body of CATCH_UP_REPLICA: a master has stopped writing, and its log ends here.
type finalOffset struct {
	MaxOffset int64  `json:"maxOffset"`
	master    string // that has sent it
}

// handOver stops all writes and gives slaves the rest of the log and the tables. It returns the connections that have
// the whole log, and for each of slaves whether it has the tables too; RocketMQ's cannot be asked to fetch them.
func (m *Member) handOver(ctx context.Context, slaves []string) (complete []ha.Replica, results []error) {
	m.seal(ctx)
	v := m.view()
	if v.server != nil {
		drain, cancel := context.WithTimeout(ctx, catchUpTimeout)
		defer cancel()
		if err := v.server.Drain(drain); err != nil {
			m.opts.Log.WithError(err).Warn("not every slave has caught up")
		}
		status := v.server.Status()
		for _, r := range status.Replicas {
			if r.Acked >= status.End && !r.Learner {
				complete = append(complete, r)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	return complete, tasks.Map(slaves, func(addr string) error {
		_, err := m.peers.command(ctx, addr, remoting.CatchUpReplica, finalOffset{MaxOffset: v.broker.Store().LogEnd()})
		return err
	})
}

// awaitReplacedInRoutes waits until the successor has taken this master's place at the name servers. If this master left
// first, a producer could fetch a route without a master.
func (m *Member) awaitReplacedInRoutes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, routesTimeout)
	defer cancel()
	for {
		if _, listed := m.registered(ctx)[m.opts.Address]; !listed || !tasks.Pause(ctx, linkPoll) {
			return
		}
	}
}

// seal ends the log until resume.
func (m *Member) seal(ctx context.Context) {
	m.stopWrites(ctx)
	m.view().broker.Store().Seal(errHandingOver)
}

// stopWrites refuses clients, and appends what the services have buffered for earlier ones.
func (m *Member) stopWrites(ctx context.Context) {
	m.pause(ctx)
	if m.Inherits() {
		return
	}
	b, flushed := m.view().broker, make(chan struct{})
	m.spawn(func() {
		defer close(flushed)
		if err := b.FlushRecords(); err != nil {
			m.opts.Log.WithError(err).Warn("the next master will recheck some completed transactions, or redeliver some light queue messages")
		}
	})
	tasks.PauseOr(ctx, flushTimeout, flushed)
}

// pause holds new sends, and lets those finish that have passed the forwarder: a sealed log would fail them.
func (m *Member) pause(ctx context.Context) {
	writable := m.Refusal() == nil
	m.update(func(v *view) {
		v.paused, v.finishing = true, writable
		v.handOverAt = time.Now()
	})
	defer m.update(func(v *view) { v.finishing = false })
	ctx, cancel := context.WithTimeout(ctx, finishTimeout)
	defer cancel()
	b, ok := m.view().broker.(interface{ SendsInProgress() bool })
	for ok && b.SendsInProgress() && tasks.Pause(ctx, time.Millisecond) {
	}
}

// loseMaster leaves a slave without a master. A master that answers as a slave has handed over, and its successor is about to lead.
func (m *Member) loseMaster(group []peer) {
	last := m.view().master
	planned := find(group, func(other peer) bool { return other.addr == last && other.err == nil && other.Role == Slave }) != nil
	m.update(func(v *view) {
		v.master = ""
		if planned {
			v.handOverAt = time.Now()
		}
	})
}

// HandingOver reports whether the broker takes part in a planned change of master, so that a Refusal will end soon.
func (m *Member) HandingOver() bool {
	return m.ctx.Err() == nil && time.Since(m.view().handOverAt) < calllimit.Of(catchUpTimeout)
}

// Resigned reports whether the broker has stepped down lately, and is not about to become the master again.
func (m *Member) Resigned() bool {
	v := m.view()
	return v.role == Slave && v.deposed.After(v.caughtUpAt) && time.Since(v.deposed) < staleRoutes
}

// resume ends a hand-over that has failed. It does nothing after stepDown.
func (m *Member) resume() {
	if v := m.view(); v.paused {
		v.broker.Store().Seal(nil)
		m.sealIfOutranked()
		m.update(func(v *view) { v.paused = false })
	}
}

// catchUp is the slave's side of handOver.
func (m *Member) catchUp(ctx context.Context, last finalOffset) (Status, error) {
	f := m.view().follower
	if !f.connected() {
		return Status{}, errors.New("this broker is not connected to a master")
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	for log := f.broker.Store(); log.LogEnd() < last.MaxOffset; {
		if !tasks.Pause(ctx, linkPoll) {
			return Status{}, fmt.Errorf("this slave is still %d bytes behind", last.MaxOffset-log.LogEnd())
		}
	}
	f.broker.SlaveSync().Follow(f.addr)
	if err := f.broker.SlaveSync().Sync(ctx); err != nil {
		return Status{}, fmt.Errorf("copy the master's tables: %w", err)
	}
	last.master = f.addr
	m.update(func(v *view) {
		v.finalOffset = &last
		v.handOverAt = time.Now()
		v.caughtUpAt = v.handOverAt
	})
	return m.Status(), nil
}

// takeOver returns nil once a master has stepped down and this slave has everything.
func (m *Member) takeOver(ctx context.Context, master *peer, site bool) error {
	switch link := m.view().follower.status(); {
	case master.err != nil:
		return fmt.Errorf("the master does not respond: %w", master.err)
	case !link.Connected || link.LagBytes > m.opts.Config.HAMaxGapNotInSync:
		return fmt.Errorf("this slave has not caught up with its master %s", master.addr)
	case !master.native:
		// No setting stops all of its writes: brokerPermission only changes the routes.
		return fmt.Errorf("the master %s is a RocketMQ broker, which cannot hand over: stop it first, "+
			"see \"Moving while it runs\" in docs/run/migrate.md", master.addr)
	}
	_, err := m.peers.command(ctx, master.addr, remoting.DemoteBroker, Change{Successor: m.opts.Address, Site: site})
	return err
}
