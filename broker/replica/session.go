package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	controller "github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/failover/recovery"
	"github.com/wheelmq/wheelmq/remoting"
)

// A session keeps a broker known to its controllers, and learns their verdicts. It runs beside the Member's steps, so
// that a slow promotion costs neither a heartbeat nor the lease.
type session struct {
	m        *Member
	identity identity
	timeout  time.Duration // after which the controller gives a silent broker up
	interval time.Duration
	client   *controller.Client // set by start
	again    tasks.Signal
	stop     context.CancelFunc // set by start
	running  sync.WaitGroup

	idIsTaken bool // see checkReturn; only rounds use it

	lease     lease
	joined    atomic.Pointer[time.Time] // when the controller registered the broker; nil before
	displaced atomic.Bool               // another broker has registered under this one's id, or the id was removed
	suspended atomic.Pointer[time.Time] // until when the broker sends no heartbeats
	heartbeat atomic.Pointer[remoting.ControllerHeartbeatRequest]
	verdict   atomic.Pointer[verdict] // never nil
	contact   atomic.Pointer[contact] // never nil
}

// A contact is the outcome of the last round.
type contact struct {
	leader string
	err    error
}

func newSession(m *Member) *session {
	c := m.opts.Config
	s := &session{
		m: m, timeout: millis(c.ControllerHeartBeatTimeoutMills), again: tasks.NewSignal(),
		identity: identity{m.opts.FS, remoting.BrokerGroup{ClusterName: c.BrokerClusterName, BrokerName: c.BrokerName}},
	}
	s.interval = min(millis(c.BrokerHeartbeatInterval), s.timeout/6)
	s.verdict.Store(new(verdict))
	s.contact.Store(new(contact))
	return s
}

// start also runs beside, until the session ends.
func (s *session) start(beside func(context.Context)) {
	s.client = controller.New(controller.Options{
		Addrs: s.m.opts.Config.Controllers(), Dialer: s.m.opts.Dialer, Heartbeat: s.beat, HeartbeatInterval: s.interval,
		Application: s.apply,
		OnClosed:    func(string) { s.dropLease() },
	})
	var ctx context.Context
	ctx, s.stop = context.WithCancel(s.m.ctx)
	s.running.Go(func() { s.run(ctx) })
	s.running.Go(func() { beside(ctx) })
}

// dropLease gives the lease up until the controller has answered again.
func (s *session) dropLease() {
	s.lease.drop()
	s.again.Wake()
}

// suspendHeartbeats withholds heartbeats until the controller has had time to elect another broker.
func (s *session) suspendHeartbeats() {
	if s.alive() {
		s.suspended.Store(new(time.Now().Add(3 * s.timeout)))
		s.dropLease()
	}
}

func (s *session) alive() bool {
	until := s.suspended.Load()
	return s.joined.Load() != nil && !s.displaced.Load() && (until == nil || time.Until(*until) <= 0)
}

// beat returns the next heartbeat. While the store reopens it repeats the last one.
func (s *session) beat() (remoting.ControllerHeartbeatRequest, bool) {
	c, v := s.m.opts.Config, s.m.view()
	if v.broker != nil {
		next := &remoting.ControllerHeartbeatRequest{
			BrokerIdentity: remoting.BrokerIdentity{
				ClusterName: c.BrokerClusterName, BrokerName: c.BrokerName, BrokerAddr: s.m.opts.Address, BrokerID: v.id,
			},
			Epoch: v.epochs.Last(), MaxOffset: v.broker.Store().LogEnd(), ConfirmOffset: v.broker.Store().Published(),
			TimeoutMillis: c.ControllerHeartBeatTimeoutMills, ElectionPriority: int32(c.BrokerElectionPriority),
			KeepsSetFrom: keepsSetFrom(v.broker.Config()),
		}
		if next.KeepsSetFrom > 1 {
			next.KeepsSetFrom += int32(len(v.learners)) // the controller counts them
		}
		if next.Epoch == 0 {
			next.Topics = int32(v.broker.Topics().Len())
		}
		s.heartbeat.Store(next)
	}
	last := s.heartbeat.Load()
	if last == nil || last.BrokerID == 0 || s.m.broken(v) {
		return remoting.ControllerHeartbeatRequest{}, false
	}
	return *last, s.alive()
}

// apply returns the application of a broker with messages that sends no heartbeats. It begins before the first response, so that
// it precedes the first election.
func (s *session) apply() (h remoting.ControllerHeartbeatRequest, ok bool) {
	last := s.heartbeat.Load()
	if last == nil || last.MaxOffset == 0 || s.m.opts.Config.AsyncLearner || (s.joined.Load() != nil && !s.displaced.Load()) {
		return h, false
	}
	return *last, last.BrokerID != 0
}

// broken reports whether the broker could not be a master.
func (m *Member) broken(v *view) bool {
	if v.broker == nil {
		return v.trouble != nil
	}
	return v.broker.Store().Writable() != nil || (m.opts.Unreachable != nil && m.opts.Unreachable())
}

func (s *session) run(ctx context.Context) {
	for started := time.Now(); ; tasks.PauseOr(ctx, s.interval, s.again) {
		err := s.round(ctx, started)
		if ctx.Err() != nil {
			return
		}
		if old := s.contact.Swap(&contact{s.client.Leader(), err}); err != nil && old.err == nil {
			s.m.opts.Log.WithError(err).Warn("the controller has not confirmed this broker's role")
		} else if err == nil && old.err != nil {
			s.m.opts.Log.Info("the controller confirmed this broker's role")
		}
		s.m.wake()
	}
}

func (s *session) round(ctx context.Context, started time.Time) (err error) {
	ctx, cancel := context.WithTimeout(ctx, min(max(s.timeout/2, time.Second), callTimeout))
	defer cancel()
	if s.joined.Load() == nil {
		err = s.join(ctx, time.Since(started) < 2*s.timeout)
	}
	if err == nil {
		err = s.poll(ctx)
	}
	code := controller.Code(err)
	unknown := code == remoting.ControllerBrokerMetadataNotExist || code == remoting.ControllerBrokerNeedToBeRegistered
	switch {
	case (unknown || s.displaced.Load()) && s.m.view().isBlank(s.verdict.Load().MasterEpoch):
		return cmp.Or(s.giveUpID(), err)
	case unknown:
		return forgotten("the controller does not know this broker: %v", err)
	case code == remoting.ControllerMasterNotAvailable:
		return failure(health.Down, controller.RejectedRemedy, "%v", err)
	}
	return err
}

func forgotten(format string, args ...any) error {
	return rejection(failure(health.Degraded, "check controllerAddr, and "+controller.RejectedRemedy, format, args...))
}

// rejection marks the result of failure.
func rejection(err error) error {
	err.(*problemError).rejected = true
	return err
}

var errRemoved = rejection(failure(health.Down, controller.RejectedRemedy,
	"this broker was removed from its group, and its store may have messages that the group lacks"))

// isBlank reports whether the broker loses nothing with its id: its log is empty, and it is new or the group has gone on without it.
// Otherwise the controllers may have lost a group that has no messages yet, and whose master still runs.
func (v *view) isBlank(groupEpoch int32) bool {
	if v.broker == nil || v.logEnd() > 0 || v.role == Master || v.follower != nil {
		return false
	}
	return v.epochs.Last() == 0 || groupEpoch > v.epochs.Last()
}

// giveUpID lets the broker join as a new one.
func (s *session) giveUpID() error {
	if err := s.identity.tree.Remove(identityFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("replica: %w", err)
	}
	s.idIsTaken = false
	s.joined.Store(nil)
	s.displaced.Store(false)
	s.verdict.Store(new(verdict))
	s.m.update(func(v *view) { v.id = 0 })
	return nil
}

// join registers the broker, under a new id if it has none.
func (s *session) join(ctx context.Context, patient bool) (err error) {
	id := s.m.view().id
	if id != 0 {
		err = s.checkReturn(ctx, id, patient)
	} else if id, err = s.identity.claim(ctx, s.client, s.m.opts.Address); id != 0 {
		s.m.update(func(v *view) { v.id = id })
	}
	if err != nil {
		return err
	}
	_, err = s.client.Register(ctx, remoting.RegisterReplicaRequest{
		BrokerGroup: s.identity.group, BrokerID: id, BrokerAddress: s.m.opts.Address,
	})
	if err == nil {
		s.joined.Store(new(time.Now()))
	}
	return err
}

// expected returns how many brokers the first election still waits for in all.
func (s *session) expected() int {
	joined := s.joined.Load()
	if joined == nil {
		return 0
	}
	return expectedBrokers(s.m.opts.Config, s.m.view().logEnd(), time.Since(*joined))
}

// yields reports whether an empty broker delays the first election for a moment. If the controller has just started without its
// state, a broker with the group's messages needs a round to connect to it and apply.
func (s *session) yields(now *verdict, v *view) bool {
	joined := s.joined.Load()
	return now.MasterEpoch == 0 && v.logEnd() == 0 && joined != nil && time.Since(*joined) < 2*s.interval
}

// checkReturn holds back a broker that the controller has not missed yet. A power cut may have taken the end of its
// log, so another broker in sync is the better master. Or its store is a copy, and the original runs.
func (s *session) checkReturn(ctx context.Context, id int64, patient bool) error {
	group, err := s.group(ctx)
	if err != nil {
		return err
	}
	holder := member(slices.Concat(group.InSyncReplicas, group.NotInSyncReplicas), id)
	if v := s.m.view(); holder.BrokerID == 0 && group.MasterEpoch > v.epochs.Last() {
		if v.isBlank(group.MasterEpoch) {
			return cmp.Or(s.giveUpID(), errRemoved)
		}
		return errRemoved
	}
	// A broker's own former address looks alive for one timeout at most. A holder that outlasts it is another broker, whose place
	// this one must not take when that one stops. Nor does a store from before a recovery, whose id the basis may have.
	elsewhere := holder.BrokerID != 0 && holder.BrokerAddress != s.m.opts.Address
	if elsewhere && (holder.Alive || s.idIsTaken || recovery.Between(s.m.view().epochs.Last(), group.MasterEpoch)) {
		s.idIsTaken = !patient
		if s.m.view().isBlank(group.MasterEpoch) {
			return cmp.Or(s.giveUpID(), fmt.Errorf("%s has this broker's id %d", holder.BrokerAddress, id))
		}
		return failure(health.Down, "if this store is a copy of that broker's, remove its file "+identityFile,
			"%s has this broker's id %d", holder.BrokerAddress, id)
	}
	if !patient || !replaceable(group, id) {
		return nil
	}
	if state, err := s.elect(ctx, remoting.ElectMasterRequest{BrokerID: id}); err == nil && state.MasterBrokerID != id {
		return nil
	}
	return failure(health.Down, fmt.Sprintf("wait %v at most", 2*s.timeout),
		"this broker was the master before it restarted; letting the controller elect a new master")
}

func (s *session) group(ctx context.Context) (remoting.ReplicasInfo, error) {
	groups, err := s.client.SyncStateData(ctx, s.identity.group.BrokerName)
	return groups[s.identity.group.BrokerName], err
}

func (s *session) elect(ctx context.Context, req remoting.ElectMasterRequest) (controller.State, error) {
	req.BrokerGroup = s.identity.group
	return s.client.Elect(ctx, req)
}

// poll fetches the verdict, renews a master's lease, and asks for an election if there is no master.
func (s *session) poll(ctx context.Context) error {
	v, question := s.m.view(), s.lease.ask(time.Now(), s.timeout)
	alive := s.alive() && !s.m.broken(v)
	last, logEpoch := s.verdict.Load(), v.epochs.Last()
	state, err := s.client.ReplicaInfo(ctx, s.identity.group.BrokerName)
	if err != nil {
		return err
	}
	if last.outdates(state, logEpoch) {
		return forgotten("the controller is at epoch %d, but this broker has seen epoch %d (if its store comes from another "+
			"group, wheelmq promote --force with its address makes its log authoritative)", state.MasterEpoch, max(last.MasterEpoch, logEpoch))
	}
	if s.lease.answer(question, state.MasterInfo, v.id, alive) && v.server != nil {
		v.broker.Store().Reconfirm()
	}
	group, err := s.group(ctx)
	if err != nil {
		return err
	}
	next, holder := newVerdict(state, group, v.id, s.m.opts.Address)
	next.learners = v.learners
	s.displaced.Store(holder != s.m.opts.Address)
	s.verdict.Store(next)
	if holder == "" {
		return errRemoved
	}
	if s.displaced.Load() {
		return failure(health.Down, "stop both; remove the file "+identityFile+" from the store that is a copy",
			"%s has this broker's id %d", holder, v.id)
	}
	if alive && !s.m.opts.Config.AsyncLearner && next.callsForElection(v.id, s.expected()) && !s.yields(next, v) {
		if _, err = s.elect(ctx, remoting.ElectMasterRequest{BrokerID: v.id}); err == nil {
			s.again.Wake()
		}
	}
	return err
}
