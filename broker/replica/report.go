package replica

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/wheelmq/wheelmq/config"
	controller "github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/ha"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
	"github.com/wheelmq/wheelmq/remoting"
)

// lagLimitMs is how far a slave may be behind before health reports it.
const lagLimitMs = 10_000

// LeftControllers is the problem of a group that is back from its standby site. Only an operator ends it.
const LeftControllers = "the group has left its controllers, so nobody replaces a lost master"

// A problemError is an error that knows its remedy.
type problemError struct {
	Problem
	promotes bool // the remedy involves a promotion
	rejected bool // the controllers do not accept the broker as a member
}

func (e *problemError) Error() string { return e.What + "; " + e.Remedy }

func failure(state health.State, remedy, format string, args ...any) error {
	return &problemError{Problem: Problem{State: state, What: fmt.Sprintf(format, args...), Remedy: remedy}}
}

func (s *Status) add(state health.State, remedy, format string, args ...any) {
	s.Problems = append(s.Problems, Problem{State: state, What: fmt.Sprintf(format, args...), Remedy: remedy})
}

func (s *Status) last() *Problem { return &s.Problems[len(s.Problems)-1] }

// addSymptom adds a problem that addCause removes.
func (s *Status) addSymptom(state health.State, remedy, format string, args ...any) {
	s.add(state, remedy, format, args...)
	s.last().forWantOfRole = true
}

// addCause reports why no controller confirms the broker's role. The remedies of the symptoms would all be rejected.
func (s *Status) addCause(cause Problem) {
	s.Problems = append(slices.DeleteFunc(s.Problems, func(p Problem) bool { return p.forWantOfRole }), cause)
}

// promotion returns a remedy that involves a promotion, unless the group has moved on to another site. A promotion would then
// create a second master.
func (s *Status) promotion(remedy string) string {
	if s.Outranked.Generation > s.Generation {
		return s.Outranked.remedy()
	}
	return remedy
}

// forcing is promotion for a remedy whose command takes this broker's address.
func (s *Status) forcing(format string) string {
	return s.promotion(fmt.Sprintf(format, plaintext.ShellWord(s.Address)))
}

// addError adds err unless it is nil. remedy applies if err has none.
func (s *Status) addError(err error, remedy string) {
	if known, ok := errors.AsType[*problemError](err); ok {
		p := known.Problem
		if known.promotes {
			p.Remedy = s.promotion(p.Remedy)
		}
		s.Problems = append(s.Problems, p)
	} else if err != nil {
		s.add(health.Degraded, remedy, "%v", err)
	}
}

// Status returns the broker's view of its group.
func (m *Member) Status() Status {
	v, c := m.view(), m.opts.Config
	s := Status{
		Cluster: c.BrokerClusterName, BrokerName: c.BrokerName, BrokerID: v.id, Address: m.opts.Address,
		Mode: v.mode, Role: v.role, Epoch: v.epoch, MasterAddress: v.master, MaxOffset: v.logEnd(),
		Generation: v.generation, Learner: c.AsyncLearner, BackupID: v.backupID,
	}
	if v.isOutranked() {
		s.Outranked = v.outranked
	}
	s.addError(v.trouble, "see the broker's log")
	if v.broker == nil {
		s.add(health.Down, "wait", "%v", errReopening)
		return s
	}
	s.LogID, s.ConfirmOffset = strconv.FormatUint(v.broker.Store().Epoch(), 16), v.broker.Store().Published()
	if v.unconfirmed() {
		s.ConfirmOffset = v.broker.Store().Confirmed()
	}
	switch v.role {
	case Master:
		m.describeMaster(&s, v)
	case Slave:
		describeSlave(&s, v)
	default:
		s.addSymptom(health.Down, "it will not serve clients until then", "the broker is waiting for its role assignment")
	}
	m.describeSites(&s, v)
	v.policy.describe(&s, v.broker.Config())
	// Down sorts after Degraded.
	slices.SortStableFunc(s.Problems, func(a, b Problem) int { return cmp.Compare(b.State, a.State) })
	return s
}

func (v *view) logEnd() int64 {
	if v.broker == nil {
		return 0
	}
	return v.broker.Store().LogEnd()
}

func (m *Member) describeMaster(s *Status, v *view) {
	refusal := v.refusal()
	s.MasterAddress, s.Writable = s.Address, refusal == nil
	switch {
	case errors.Is(refusal, errInherits):
		s.addSymptom(health.Down, s.forcing("start a slave; if the slaves are permanently lost, run wheelmq promote --force %s"),
			"sends, pops and due messages wait until the slaves have the last %d bytes of this master's log", s.MaxOffset-s.ConfirmOffset)
	case refusal != nil && !v.paused:
		s.addSymptom(health.Down, "check the network to the controllers and the slaves", "sends are rejected: %v", refusal)
	}
	if v.server == nil {
		return
	}
	status := v.server.Status()
	s.HAAddress, s.InSyncSet = m.haAddress(s.Address), status.InSync.Members
	for _, r := range status.Replicas {
		s.Slaves = append(s.Slaves, Link{
			BrokerID: r.ID, Address: r.Addr, Connected: true, InSync: r.InSync, Offset: r.Acked,
			LagBytes: r.LagBytes, LagMs: r.LagMs,
		})
		s.checkLag("the slave "+r.Addr, r.LagBytes, r.LagMs)
	}
	if status.Refused != "" {
		s.add(health.Degraded, "see that slave's log", "%s", status.Refused)
	}
}

func (s *Status) checkLag(who string, bytes, ms int64) {
	if bytes > 0 && ms > lagLimitMs {
		s.add(health.Degraded, "if the lag does not decrease, check its disk and the network",
			"%s is %d bytes and %d s behind", who, bytes, ms/1000)
	}
}

func describeSlave(s *Status, v *view) {
	suspended := v.broker.Store().Replicable()
	if suspended != nil {
		s.addError(suspended, "replication to this slave is suspended until its disk is healthy and has free space")
	} else { // the problem keeps a full master from handing over to a slave that would reject sends too
		s.addError(v.broker.Store().Appendable(), "free up or add disk space; this slave is still replicating, but would reject sends as master")
	}
	if v.follower == nil {
		return
	}
	link := v.follower.status()
	s.Upstream = &Link{
		BrokerID: v.id, Address: cmp.Or(link.MasterAddr, v.master), Connected: link.Connected, Offset: s.MaxOffset,
		LagBytes: link.LagBytes, LagMs: link.LagMs,
	}
	switch done, total := v.broker.Seeding(); {
	case total > 0:
		s.Upstream.LagBytes = total - done
		s.add(health.Degraded, "wait", "copying the master's store: %d of %d MiB", done>>20, total>>20)
	case v.isOutranked() && errors.Is(link.Err, ha.ErrDiverged): // whose text advises a promotion
		s.add(health.Down, v.outranked.remedy(), "this broker has records that the master %s lacks", v.master)
	case needsOperator(v.follower.failure()) && !link.Connected:
		remedy := "stop this broker, move its store aside, and start it as a slave (brokerRole, brokerId)"
		if v.mode == Controlled {
			remedy = s.forcing("wheelmq promote --force %s makes this log authoritative; or stop this broker and move its store aside")
		} else if errors.Is(v.follower.failure(), ha.ErrDiverged) { // this may be the only copy
			remedy = s.forcing("wheelmq promote --force %s makes this log authoritative; or stop this broker, move its store aside, " +
				"and start it as a slave (brokerRole, brokerId)")
		}
		s.add(health.Down, remedy, "%v", link.Err)
	case !link.Connected && suspended != nil: // the master is not at fault
	case !link.Connected:
		s.addSymptom(health.Degraded, s.promotion("check the master and its haListenPort; wheelmq promote replaces a lost master"),
			"not connected to the master %s: %v", v.master, cmp.Or(link.Err, errors.New("connecting")))
	default:
		tables := v.broker.SlaveSync().Status()
		s.Upstream.InSync = tables.Synced && link.LagMs <= lagLimitMs
		s.checkLag("this slave", link.LagBytes, link.LagMs)
		if tables.Err != nil {
			s.add(health.Degraded, "check the master's port and this broker's credentials",
				"topics, groups and offsets are not being replicated: %v", tables.Err)
		}
	}
}

func (p *manual) describe(s *Status, c *config.Config) {
	if s.Role == Slave && s.Upstream == nil {
		what, err := "this slave cannot find a master", p.unanswered.Err()
		if err != nil {
			what += ": " + err.Error()
		}
		s.add(health.Degraded, s.promotion(findMasterRemedy(err)), "%s", what)
	}
	if s.Role != Master {
		return
	}
	rules := p.m.plainSettings(c)
	s.Copies, s.AnySlave = rules.InSyncReplicas, rules.AnySlave
	if c.EnableControllerMode && !c.AsyncLearner {
		s.add(health.Degraded, "see \"Return to the controllers\" in docs/runbooks/site-lost.md", LeftControllers)
	}
	have := 0
	if server := p.m.view().server; server != nil {
		have = copiesAmong(server.Status().Replicas)
	}
	p.mostSlaves.Store(max(p.mostSlaves.Load(), int64(have)))
	switch want := int(max(c.TotalReplicas-1, p.mostSlaves.Load())); {
	case have+1 < s.Copies:
		s.addTooFewSlaves(have)
		if p.m.hasLearner() {
			s.add(health.Degraded, "remove asyncLearner from a slave that must count, and restart it",
				"a slave with asyncLearner=true does not count as an in-sync replica")
		}
	case have < want:
		remedy := fmt.Sprintf("start the others; if they were removed on purpose, run wheelmq config set totalReplicas=%d --broker %s",
			have+1, plaintext.ShellWord(s.BrokerName))
		s.add(health.Degraded, remedy, "%d of %d slaves are connected", have, want)
	}
}

// addTooFewSlaves reports that a master without a controller has fewer slaves than its sends need.
func (s *Status) addTooFewSlaves(have int) {
	remedy := startOrLower("inSyncReplicas", have+1, s.BrokerName)
	if !s.AnySlave {
		s.add(health.Degraded, remedy, "sends are timing out, although their messages are delivered: "+
			"%d slaves are connected, inSyncReplicas=%d needs %d", have, s.Copies, s.Copies-1)
		return
	}
	if have == 0 {
		remedy = fmt.Sprintf("start a slave, or accept one copy with wheelmq config set syncReplication=IN_SYNC_REPLICAS --broker %s", s.BrokerName)
	}
	s.add(health.Degraded, remedy, "sends return SLAVE_NOT_AVAILABLE, although their messages are delivered: "+
		"%d slaves are connected, and this SYNC_MASTER needs %d", have, s.Copies-1)
}

// findMasterRemedy is the remedy for a slave that finds no master. err is why a broker of its group has failed, or nil.
func findMasterRemedy(err error) string {
	if code := rpc.Code(err); code == remoting.SystemError || code == remoting.NoPermission { // ACL 1.0 uses the first
		return "add this slave to the master's globalWhiteRemoteAddresses, or give it a super user in innerClientAuthenticationCredentials"
	}
	return "check namesrvAddr and brokerName; if the master is gone, run wheelmq promote"
}

// Findings reports a SYNC_MASTER that waits for no slave. That is no Problem of the Status, because the group works as configured.
func (m *Member) Findings() []finding.Finding {
	v := m.view()
	if v.broker == nil || v.role != Master || v.mode == Controlled {
		return nil
	}
	c := v.broker.Config()
	if c.BrokerRole != "SYNC_MASTER" || c.EnableControllerMode || m.plainSettings(c).InSyncReplicas > 1 {
		return nil
	}
	return []finding.Finding{finding.OneCopy.Found(
		"this SYNC_MASTER waits for no slave, because inSyncReplicas is 1, so SEND_OK means one copy",
		fmt.Sprintf("to wait for a slave as RocketMQ 4 does, run wheelmq config set syncReplication=ANY_SLAVE --broker %s; "+
			"if one copy is enough, set brokerRole=ASYNC_MASTER", plaintext.ShellWord(c.BrokerName)))}
}

// startOrLower is the remedy for a master that has fewer copies than a key requires.
func startOrLower(key string, copies int, brokerName string) string {
	return fmt.Sprintf("start a slave, or accept fewer replicas with wheelmq config set %s=%d --broker %s", key, copies, brokerName)
}

func (p *elected) describe(s *Status, c *config.Config) {
	now, contact := p.verdict.Load(), p.contact.Load()
	s.Controller = contact.leader
	if server := p.m.view().server; s.Role == Master {
		present := len(s.InSyncSet)
		if server != nil {
			present = server.Status().Present
		}
		describeElectedMaster(s, now, settings(c, Controlled, now.size()), present)
	} else {
		p.describeOther(s, now, c)
	}
	known, _ := errors.AsType[*problemError](contact.err)
	switch serves := s.Writable || s.Follows(); {
	case errors.Is(contact.err, controller.ErrNoLeader) && !serves && s.BrokerID != 0 && !c.AsyncLearner:
		s.addCause(noMajority(c, contact.err))
		return // the last verdict is out of date
	case known != nil && known.rejected && !serves && s.Role != Master && s.MaxOffset > 0:
		s.addCause(Problem{Kind: finding.BrokerRejected, State: health.Down, What: known.What, Remedy: known.Remedy})
	default:
		s.addError(contact.err, "failover is unavailable until a majority of the controllers in controllerAddr respond")
	}
	for _, addr := range now.rejected {
		if addr != s.Address && (s.Role == Master || now.MasterBrokerID == 0) {
			f := finding.Rejected(s.BrokerName, addr)
			s.Problems = append(s.Problems, Problem{Kind: f.Kind, State: health.Degraded, What: f.Evidence, Remedy: f.Cure})
		}
	}
}

// noMajority is the one problem of a broker that cannot serve until its controllers have a leader again.
func noMajority(c *config.Config, cause error) Problem {
	var survivors []string
	if c.EnableControllerInNamesrv { // otherwise the broker does not know that any controller is left
		survivors = c.Controllers()
	}
	remedy, command := finding.MajorityRemedy(survivors)
	return Problem{
		Kind: finding.NoMajority, State: health.Down, Remedy: remedy, Command: command,
		What: fmt.Sprintf("sends are rejected, because a majority of the controllers is down or unreachable: %v", cause),
	}
}

// describeOther describes a slave, or a broker without a role.
func (p *elected) describeOther(s *Status, now *verdict, c *config.Config) {
	s.InSyncSet = now.SyncStateSet
	if s.Upstream != nil {
		s.Upstream.InSync = s.Upstream.Connected && now.inSync(s.BrokerID)
	}
	switch {
	case now.MasterEpoch == 0 && now.living() < p.expected():
		s.addSymptom(health.Down, fmt.Sprintf("start the others, or wait %v at most", firstElectionWait),
			"the first election is waiting for brokers that may have messages: %d of %d have joined", now.living(), p.expected())
	case s.Role == Unknown || p.displaced.Load() || (now.MasterEpoch == 0 && c.AsyncLearner):
	case now.MasterBrokerID == s.BrokerID && int64(now.MasterEpoch) == p.m.view().resigned:
		s.add(health.Down, s.promotion("repeat wheelmq promote --site; to stay at this site, restart this broker"),
			"this broker has handed over to the standby %s, which has not taken over", s.MasterAddress)
	case now.MasterBrokerID == 0:
		s.addSymptom(health.Down, s.forcing("start one of them; if they are permanently lost, wheelmq promote --force %s discards the messages that only they have"),
			"the group has no master: only brokers %v have every message", s.InSyncSet)
	case !now.inSync(s.BrokerID) && !c.AsyncLearner:
		s.addSymptom(health.Degraded, "it joins the in-sync set when it has caught up", "this slave is not in sync and cannot be elected")
	}
}

func describeElectedMaster(s *Status, now *verdict, rules ha.Settings, present int) {
	s.Copies = rules.InSyncReplicas
	if rules.AllAck {
		s.Copies = max(present, rules.MinInSyncReplicas)
	}
	if present < rules.MinInSyncReplicas {
		s.Writable = false
		s.addSymptom(health.Down, startOrLower("minInSyncReplicas", max(present, 1), s.BrokerName),
			"sends are rejected: %d of the required %d brokers are in sync", present, rules.MinInSyncReplicas)
	}
	for _, r := range now.members {
		connected := slices.ContainsFunc(s.Slaves, func(l Link) bool { return l.BrokerID == r.BrokerID })
		standby := slices.ContainsFunc(s.Standbys, func(l Link) bool { return l.BrokerID == r.BrokerID })
		if r.BrokerID == s.BrokerID || connected || standby {
			continue
		}
		s.addSymptom(health.Degraded, "start it", "broker %d at %s is not connected", r.BrokerID, r.BrokerAddress)
		if p := s.last(); s.Controller != "" { // only a leader can forget a broker
			p.Command = fmt.Sprintf("wheelmq controller forget %s %d -a %s", plaintext.ShellWord(s.BrokerName), r.BrokerID, plaintext.ShellWord(s.Controller))
			p.Remedy = fmt.Sprintf("start it; if it is gone or its store was replaced, run %v", p.Command)
		}
	}
}

// check is the health check.
func (m *Member) check() health.Result {
	s := m.Status()
	catchingUp := s.Role != Master && (s.Upstream == nil || !s.Upstream.InSync) && !m.opts.Config.AsyncLearner
	// Another broker's rejection is a finding of its own.
	problems := slices.DeleteFunc(s.Problems, func(p Problem) bool { return p.Kind != "" && p.State != health.Down })
	if len(problems) == 0 {
		return health.Result{State: health.Up, CatchingUp: catchingUp}
	}
	var reasons []string
	var commands string
	for _, p := range problems {
		reasons = append(reasons, p.What+" ("+p.Remedy+")")
		commands = strings.TrimSpace(commands + "\n" + p.Command)
	}
	return health.Result{State: problems[0].State, Reason: strings.Join(reasons, "; "), CatchingUp: catchingUp, Commands: commands}
}
