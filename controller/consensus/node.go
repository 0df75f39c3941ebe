// Package consensus (internal to WheelMQ) replicates a small state machine with hashicorp/raft.
//
// Raft's messages travel as remoting requests on the controller's port, so they need no port, certificate or user of
// their own. Like raft itself, the package reads the machine's monotonic clock.
package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting/client"
)

// ErrNotLeader means that the node does not lead and has changed nothing.
var ErrNotLeader = errors.New("this controller is not the leader")

// A Machine is the replicated state. Its methods are not called concurrently with each other.
type Machine interface {
	Apply(entry []byte) error
	// Snapshot returns the whole state, at most MaxSnapshot bytes.
	Snapshot() ([]byte, error)
	Restore(snapshot []byte) error
}

// MaxSnapshot lets a snapshot fit into one frame.
const MaxSnapshot = 10 << 20

// Options configures a Node.
type Options struct {
	config.ControllerGroup
	Dir     string
	Machine Machine
	// ElectionTimeout is the silence after which followers give up their leader.
	ElectionTimeout time.Duration
	Dialer          client.Dialer
	Log             logrus.FieldLogger
}

// A Term is one period of leadership. During it the Machine holds everything that was committed.
type Term struct {
	Number uint64
	Since  time.Time
}

// Node is one member of the group. It is safe for concurrent use.
type Node struct {
	opts      Options
	raft      *raft.Raft
	opened    chan struct{} // closed when raft is set
	storage   *storage
	transport *transport

	term    atomic.Pointer[Term]  // the latest in which this node led
	waiting atomic.Pointer[error] // why a new node has no group yet

	recovers atomic.Bool // Recover has begun

	leaderConn atomic.Uint64 // id of the connection that the leader sends on
	suspect    tasks.Signal  // signals that it closed

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// Open recovers a node from its directory and starts it. The caller passes the peers' requests to Serve.
func Open(opts Options) (*Node, error) { return open(opts, 0, nil) }

// open saves incarnation unless it is 0. prepare, if not nil, runs before raft starts.
func open(opts Options, incarnation uint64, prepare func(*raft.Config, *storage, *transport) error) (*Node, error) {
	n := &Node{opts: opts, opened: make(chan struct{}), suspect: tasks.NewSignal()}
	cfg := raftConfig(opts)
	var err error
	if n.storage, err = openStorage(opts.Dir, cfg.Logger); err != nil {
		return nil, fmt.Errorf("open %s: %w", opts.Dir, err)
	}
	if incarnation == 0 {
		incarnation, err = n.storage.incarnation()
	} else {
		err = n.storage.log.SetUint64([]byte(incarnationField), incarnation)
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.transport = newTransport(n.ctx, opts, incarnation, n.replicatesTo)
	n.transport.voters = n.size
	if err == nil && prepare != nil {
		err = prepare(cfg, n.storage, n.transport)
	}
	if err == nil {
		n.raft, err = raft.NewRaft(cfg, fsm{opts.Machine}, n.storage.log, n.storage.log, n.storage.snapshots, n.transport)
	}
	if err != nil {
		n.cancel()
		return nil, errors.Join(fmt.Errorf("recover %s: %w", opts.Dir, err), n.storage.log.Close())
	}
	close(n.opened)
	n.wg.Go(n.form)
	n.wg.Go(n.followLeadership)
	n.wg.Go(n.replaceDeadLeaders)
	n.wg.Go(n.refill)
	return n, nil
}

func raftConfig(opts Options) *raft.Config {
	cfg, timeout := raft.DefaultConfig(), opts.ElectionTimeout
	cfg.LocalID = raft.ServerID(opts.Self.ID)
	cfg.Logger = newLogger(opts.Log)
	cfg.NoLegacyTelemetry = true
	cfg.HeartbeatTimeout = timeout
	cfg.ElectionTimeout = timeout
	cfg.LeaderLeaseTimeout = timeout
	cfg.CommitTimeout = timeout
	cfg.MaxAppendEntries = 32
	cfg.SnapshotThreshold = 256
	cfg.TrailingLogs = 64
	cfg.ShutdownOnRemove = false
	return cfg
}

// Close stops the node. If it leads, the others notice its closed connections and elect a successor at once.
func (n *Node) Close() error {
	stopped := n.raft.Shutdown()
	n.cancel()
	err := stopped.Error()
	n.wg.Wait()
	n.transport.pool.Close()
	return errors.Join(err, n.storage.log.Close())
}

// followLeadership begins a Term when the Machine has caught up with the log.
func (n *Node) followLeadership() {
	n.askAll() // one of them may know of a later incarnation
	for {
		select {
		case leads := <-n.raft.LeaderCh():
			term := &Term{Number: n.raft.CurrentTerm(), Since: time.Now()}
			if !leads {
				n.opts.Log.Warn("this controller is no longer the leader")
			} else if n.await(n.raft.Barrier(0)) == nil {
				n.term.Store(term)
				n.opts.Log.WithField("term", term.Number).Info("this controller is now the leader")
			}
		case <-n.ctx.Done():
			return
		}
	}
}

// await returns a future's result. Raft abandons some futures when it shuts down.
func (n *Node) await(f raft.Future) error { return awaitUntil(n.ctx, f) }

func awaitUntil(ctx context.Context, f raft.Future) error {
	result := make(chan error, 1)
	go func() { result <- f.Error() }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return raft.ErrRaftShutdown
	}
}

func (n *Node) leadsIn(term uint64) bool {
	return n.raft.State() == raft.Leader && n.raft.CurrentTerm() == term && !n.transport.replaced()
}

// Term returns the current Term if the node believes that it leads. Commit or Confirm proves it.
func (n *Node) Term() (Term, bool) {
	if term := n.term.Load(); term != nil && n.leadsIn(term.Number) {
		return *term, true
	}
	return Term{}, false
}

// Commit replicates and applies an entry that was decided in term. After an error other than ErrNotLeader the entry
// may still be applied.
func (n *Node) Commit(term Term, entry []byte) error {
	f := n.raft.ApplyLog(raft.Log{Data: entry, Extensions: binary.BigEndian.AppendUint64(nil, term.Number)}, 0)
	if err := n.await(f); errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		return ErrNotLeader
	} else if err != nil {
		return err
	}
	err, _ := f.Response().(error)
	return err
}

// Confirm proves that no later term had a leader when it was called, which makes an earlier read linearizable.
//
// VerifyLeader alone also counts answers that were already on their way, and a leader that wakes from a freeze finds
// such answers. Only those to later requests count here.
func (n *Node) Confirm(term Term) error {
	for start := time.Now(); n.leadsIn(term.Number); {
		peers, confirmed := n.Peers(), 0
		for _, p := range peers {
			if p.ID == n.opts.Self.ID || n.transport.followedAt(p.Addr).After(start) {
				confirmed++
			}
		}
		if confirmed > len(peers)/2 && n.leadsIn(term.Number) {
			return nil
		}
		if n.await(n.raft.VerifyLeader()) != nil {
			break
		}
	}
	return ErrNotLeader
}
