// Package controller (internal to WheelMQ) elects the masters of broker groups. It serves the requests of RocketMQ's
// controller, for both WheelMQ and RocketMQ brokers.
//
// The controllers replicate one small table through package consensus: each group's members, master, in-sync set and epochs.
// Each controller receives the heartbeats directly. The leader applies the rules to both and commits the result.
//
// Every response of the leader is linearizable, so a master may treat one as a lease: unless its connection closes or an
// operator designates another master, it is not replaced within its heartbeat timeout. For that reason the package reads the
// monotonic clock, which is unaffected by wall clock steps.
package controller

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/controller/consensus"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/disk/filename"
	"github.com/wheelmq/wheelmq/internal/failover/election"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/client"
)

// Options configures a Controller.
type Options struct {
	Config  *config.Config
	Dialer  client.Dialer // for calls to brokers and other controllers
	Log     logrus.FieldLogger
	Health  *health.Registry      // may be nil
	Metrics prometheus.Registerer // may be nil
}

// Controller is one controller without its socket.
type Controller struct {
	opts     Options
	peers    config.ControllerGroup
	current  atomic.Pointer[consensus.Node] // a recovery replaces it
	table    *table
	liveness *election.Liveness

	// deciding is held from reading a group until the group's change is applied. Reads take the lock too, or a read could
	// renew the lease of a master whose successor is being committed.
	deciding sync.Mutex

	replacing sync.Mutex // guards closed, and changes of current
	closed    bool
	rejoining tasks.Failure

	unclean, notifies atomic.Bool // enableElectUncleanMaster, notifyBrokerRoleChanged
	elections         atomic.Int64

	kick   tasks.Signal
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// New returns a Controller. Its routes may be served after Start.
func New(opts Options) *Controller {
	c := &Controller{opts: opts, table: newTable(), liveness: election.NewLiveness(), kick: tasks.NewSignal()}
	c.unclean.Store(opts.Config.EnableElectUncleanMaster)
	c.notifies.Store(opts.Config.NotifyBrokerRoleChanged)
	return c
}

// Start opens the controller's directory and joins the other controllers in the background.
func (c *Controller) Start() (err error) {
	cfg := c.opts.Config
	if c.peers, err = cfg.ControllerGroup(); err != nil {
		return err
	}
	node, err := consensus.Open(consensus.Options{
		ControllerGroup: c.peers, Dir: c.directory(), Machine: c.table, Dialer: c.opts.Dialer, Log: c.opts.Log,
		ElectionTimeout: time.Duration(cfg.JRaftElectionTimeoutMs) * time.Millisecond,
	})
	if err != nil {
		return fmt.Errorf("controller: %w", err)
	}
	c.current.Store(node)
	if err := c.report(); err != nil {
		return errors.Join(err, c.node().Close())
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.wg.Go(c.watch)
	return nil
}

func (c *Controller) node() *consensus.Node { return c.current.Load() }

// directory returns the place of this controller's state. It warns if a first start finds other state beside it.
func (c *Controller) directory() string {
	parent := cmp.Or(c.opts.Config.ControllerStorePath, filepath.Join(c.opts.Config.StorePathRootDir, "controller"))
	dir := filename.Join(parent, "raft-"+c.peers.Self.ID)
	others, _ := os.ReadDir(parent) // opening dir reports the error
	if _, err := os.Stat(dir); err != nil && len(others) > 0 {
		c.opts.Log.WithFields(logrus.Fields{"dir": dir, "beside": others[0].Name()}).Warn("this controller is starting with " +
			"empty state: it does not read the state of RocketMQ or of another id; see wheelmq controller import")
	}
	return dir
}

// Close stops the controller. Call it before closing the port, or it takes the closed connections for dead brokers.
// A leader first passes on its leadership.
func (c *Controller) Close() error {
	c.replacing.Lock()
	c.closed = true
	c.replacing.Unlock()
	c.node().Resign()
	err := c.node().Close()
	c.deciding.Lock() // lets a decision finish starting its notifications
	c.cancel()
	c.deciding.Unlock()
	c.wg.Wait()
	return err
}

// ConnClosed ends the life of the broker that sent heartbeats over conn. It does not block.
func (c *Controller) ConnClosed(conn remoting.Conn) {
	c.node().ConnClosed(conn)
	if c.liveness.ConnClosed(conn.ID(), time.Now()) {
		c.kick.Wake()
	}
}

// asLeader runs f alone and then proves that this controller led meanwhile, unless f has proved it by a commit.
func (c *Controller) asLeader(f func(consensus.Term) (committed bool, err error)) error {
	term, committed, err := c.exclusively(f)
	if err == nil && !committed {
		err = c.node().Confirm(term)
	}
	if errors.Is(err, consensus.ErrNotLeader) {
		return remoting.Errorf(remoting.ControllerNotLeader, "%v", err)
	} else if err != nil {
		return remoting.Errorf(remoting.ControllerJRaftInternalError, "the change may or may not take effect: %v", err)
	}
	return nil
}

func (c *Controller) exclusively(f func(consensus.Term) (bool, error)) (consensus.Term, bool, error) {
	c.deciding.Lock()
	defer c.deciding.Unlock()
	term, leads := c.node().Term()
	if !leads {
		return term, false, consensus.ErrNotLeader
	}
	committed, err := f(term)
	return term, committed, err
}

// decide applies a rule to a copy of a group and commits what it changed. It returns the group and the rule's verdict,
// or nil and the reason why this controller cannot decide.
func (c *Controller) decide(name string, rule func(*election.Group, election.View) error) (g *election.Group, verdict error) {
	d := decision{name: name, rule: rule}
	if err := c.asLeader(func(term consensus.Term) (bool, error) { return c.commit(term, &d) }); err != nil {
		return nil, err
	}
	return d.group, d.verdict
}

// A decision is the application of a rule to a group.
type decision struct {
	name string
	rule func(*election.Group, election.View) error

	group   *election.Group // afterwards
	verdict error
}

// commit makes a decision, and reports whether it has tried to commit a change. The caller holds deciding.
func (c *Controller) commit(term consensus.Term, d *decision) (bool, error) {
	before, g := c.table.get(d.name), c.table.get(d.name)
	d.group, d.verdict = g, d.rule(g, c.view(g, term))
	if reflect.DeepEqual(before, g) {
		return false, nil
	}
	if len(g.Members) > len(before.Members) && c.table.full() {
		d.group, d.verdict = before, remoting.Errorf(remoting.ControllerInvalidRequest, "the controller has reached its limit of brokers")
		return false, nil
	}
	entry, err := json.Marshal(g)
	if err == nil {
		err = c.node().Commit(term, entry)
	}
	if err == nil {
		c.changed(before, g, c.view(g, term))
	}
	return true, err
}

func (c *Controller) view(g *election.Group, term consensus.Term) election.View {
	return c.liveness.View(g, term.Since, time.Now())
}
