package replica

import (
	"errors"
	"slices"
	"time"

	"github.com/wheelmq/wheelmq/config"
	controller "github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/internal/failover/truncation"
	"github.com/wheelmq/wheelmq/remoting"
)

// The default times, in ms.
const (
	tick             = 500
	heartbeatTimeout = 3000
	roundTimeout     = 1500
	linkTimeout      = 4000
)

// A simBroker stands in for a Member and its store. This file has the part of session.go.
type simBroker struct {
	process
	w       *world
	address string
	config  *config.Config
	lost    bool // given up by the operator, with its store

	// The store outlives a crash.
	storedID  int64
	logID     int
	records   []record
	epochs    []truncation.Epoch
	published int64
	confirmed int64 // below published after a recovery

	*simMemory
}

// A simMemory is what a crash takes.
type simMemory struct {
	standing
	verdict           *verdict
	lease             lease
	conns             [simControllers]*simConn
	started, joinedAt int64
	joined            bool
	roundEnds         int64 // a round runs until then at most
	reopenEnds        int64
	term              *simTerm // of a master
	upstream          upstream
	link              *simLink // of a slave
}

// simConfigs are the defaults with and without allAckInSyncStateSet, in servers that are their own controllers.
var simConfigs = func() (configs [3]*config.Config) {
	for i := range configs {
		configs[i] = config.Default()
		configs[i].EnableControllerMode, configs[i].EnableControllerInNamesrv = true, i == 0
		configs[i].ControllerAddr, configs[i].AllAckInSyncStateSet = "a:1;b:1;c:1", i < 2
	}
	return configs
}()

func newSimBroker(w *world, host int) *simBroker {
	b := &simBroker{process: process{host: host}, w: w, address: "abc"[host : host+1], logID: host, simMemory: &simMemory{verdict: new(verdict)}}
	switch w.scenario {
	case growing:
		b.config = simConfigs[0]
	case leaseOnly:
		b.config = simConfigs[2]
	default:
		b.config = simConfigs[1]
	}
	return b
}

func (b *simBroker) start() {
	if b.running {
		return
	}
	b.w.note("%s starts with %v", b.address, b.records)
	b.running = true
	b.starts++
	b.simMemory = &simMemory{standing: standing{role: Unknown, id: b.storedID}, verdict: new(verdict), started: b.w.now}
	b.published, b.confirmed = b.end(), b.w.between(0, b.confirmed) // the checkpoint may be old
	b.tick()
}

// crash ends the process. Its peers notice only if the machine lives on.
func (b *simBroker) crash(noticed bool) {
	b.w.note("%s crashes, noticed: %v", b.address, noticed)
	if noticed && b.running {
		b.disconnect()
		for _, c := range b.w.controllers {
			b.resetConnection(c)
		}
	}
	b.running, b.term = false, nil
}

func (b *simBroker) resetConnection(c *simController) {
	if conn := b.conns[c.host-maxBrokers]; conn != nil {
		b.conns[c.host-maxBrokers] = nil
		b.lease.drop()
		b.w.send(&b.process, &c.process, func() { c.connClosed(conn) })
	}
}

func (b *simBroker) dropLease() {
	b.lease.drop()
	b.round()
}

func (b *simBroker) tick() {
	b.w.after(tick, &b.process, b.tick)
	for _, c := range b.w.controllers {
		if !c.leads() || b.roundEnds > b.w.now {
			b.beat(c, nil)
		}
	}
	b.round()
	b.step()
	b.work()
}

func (b *simBroker) end() int64 { return int64(len(b.records)) }

func (b *simBroker) logEpoch() int32 {
	return truncation.Last(truncation.BegunBy(b.epochs, b.end())).Epoch
}

// beat sends a heartbeat, and a request behind it unless that is nil.
func (b *simBroker) beat(c *simController, request func()) {
	w, conn := b.w, b.conns[c.host-maxBrokers]
	if conn == nil || conn.starts != c.starts {
		w.lastConn++
		conn = &simConn{id: w.lastConn, starts: c.starts}
		b.conns[c.host-maxBrokers] = conn
	}
	conn.sent++
	id, epoch, end, published := b.id, b.logEpoch(), b.end(), b.published
	number, joined, keepsSet := conn.sent, b.joined, keepsSetFrom(b.config)
	w.send(&b.process, &c.process, func() {
		inOrder := number > conn.heard && !conn.closed
		if inOrder {
			c.heartbeat(remoting.ControllerHeartbeatRequest{
				BrokerIdentity: remoting.BrokerIdentity{BrokerName: w.group.Name, BrokerID: id, BrokerAddr: b.address},
				Epoch:          epoch, MaxOffset: end, ConfirmOffset: published, TimeoutMillis: heartbeatTimeout, KeepsSetFrom: keepsSet,
			}, joined, conn)
		}
		conn.heard = max(conn.heard, number)
		// A request can be overtaken, as on a connection that was replaced. A lease does not outlast that.
		if request != nil && (inOrder || w.scenario != leaseOnly) {
			request()
		}
	})
}

// call has the leader serve a request, and then runs done unless the deadline has passed or a message is lost.
func (b *simBroker) call(deadline int64, serve func(*simController) error, done func(error)) {
	w := b.w
	if w.leader == nobody {
		return
	}
	c, starts := w.controllers[w.leader], b.starts
	b.beat(c, func() {
		if !c.leads() {
			return
		}
		err := serve(c)
		w.send(&c.process, &b.process, func() {
			// A process that pauses after it has read the answer does not notice the deadline.
			if starts == b.starts && (w.now < deadline || b.pausedUntil >= deadline) {
				done(err)
			}
		})
	})
}

func (b *simBroker) round() {
	if b.roundEnds > b.w.now {
		return
	}
	b.roundEnds = b.w.now + roundTimeout
	if b.joined {
		b.poll()
	} else {
		b.join()
	}
}

var (
	errStaysMaster = errors.New("the restarted master is not replaced yet")
	errIDTaken     = errors.New("another broker has this id")
)

// giveUpIDIfBlank follows a rejection.
func (b *simBroker) giveUpIDIfBlank() {
	if b.end() == 0 && b.logEpoch() == 0 && b.role != Master && b.upstream == (upstream{}) {
		b.id, b.storedID, b.joined = 0, 0, false
		b.verdict = new(verdict)
	}
}

func (b *simBroker) join() {
	id, patient := b.id, b.w.now-b.started < 2*heartbeatTimeout
	b.call(b.roundEnds, func(c *simController) (err error) {
		if id == 0 {
			id, err = c.claim(b.address)
			return err
		}
		group := b.w.group.Describe(c.view())
		if holder := member(slices.Concat(group.InSyncReplicas, group.NotInSyncReplicas), id); holder.Alive && holder.BrokerAddress != b.address {
			return errIDTaken
		}
		if patient && replaceable(group, id) && (c.elect(remoting.ElectMasterRequest{BrokerID: id}) != nil || b.w.group.Master == id) {
			return errStaysMaster
		}
		return nil
	}, func(err error) {
		if err != nil {
			if errors.Is(err, errIDTaken) {
				b.giveUpIDIfBlank()
			}
			b.roundEnds = 0
			return
		}
		b.id, b.storedID = id, id
		b.call(b.roundEnds, func(*simController) error {
			return b.w.group.Register(&remoting.RegisterReplicaRequest{BrokerID: id, BrokerAddress: b.address})
		}, func(err error) {
			if b.joined, b.joinedAt = err == nil, b.w.now; err != nil {
				b.giveUpIDIfBlank()
				return
			}
			b.poll()
		})
	})
}

func (b *simBroker) poll() {
	w := b.w
	asked := b.lease.ask(w.time(), millis(heartbeatTimeout))
	var state controller.State
	var group remoting.ReplicasInfo
	b.call(b.roundEnds, func(c *simController) error {
		state, group = c.state(), w.group.Describe(c.view())
		return nil
	}, func(error) {
		b.roundEnds = 0
		if b.verdict.outdates(state, b.logEpoch()) {
			return
		}
		if w.planted == leaseCountsFromTheAnswer {
			asked = b.lease.ask(w.time(), millis(heartbeatTimeout))
		}
		b.lease.answer(asked, state.MasterInfo, b.id, true)
		var holder string
		if b.verdict, holder = newVerdict(state, group, b.id, b.address); holder != b.address {
			b.giveUpIDIfBlank()
		}
		b.commit()
		if w.chance(80) { // else the Member is busy until the next tick
			b.step()
		}
		if holder == b.address {
			b.askForElection()
		}
	})
}

func (b *simBroker) askForElection() {
	expected := 0
	if b.verdict.MasterEpoch == 0 && b.w.planted != firstElectionDoesNotWait {
		expected = expectedBrokers(b.config, b.end(), time.Duration(b.w.now-b.joinedAt)*time.Millisecond)
	}
	if req := (remoting.ElectMasterRequest{BrokerID: b.id}); b.verdict.callsForElection(b.id, expected) {
		b.call(b.w.now+roundTimeout, func(c *simController) error { return c.elect(req) }, func(error) {})
	}
}
