package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	raftbolt "github.com/hashicorp/raft-boltdb/v2"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
)

// A recovery makes one node the whole group, with raft.RecoverCluster. The former members still believe in the old group, and two
// of them are a majority of it. Raft would let them elect a leader, and let that leader overwrite the recovered node.
//
// So each recovery begins an incarnation, whose number travels with every request and response. Raft's requests pass only between
// nodes of one incarnation. A node that hears of a later one stops at once, moves its directory aside and starts empty. The leader
// of a recovered group adds the empty nodes that its configuration lists. A node asks its peers before its first term, so former
// members that return together lead only while they reach no node of the new group.
//
// The number is the time of the recovery. With a counter, two nodes that were recovered separately would accept each other.

const (
	incarnationField = "incarnation" // of a response, and the key in raft.db
	// replacedSuffix names the directory that a node had in its last incarnation. Nothing reads it.
	replacedSuffix = ".replaced"
	refillInterval = time.Second
)

var errReplaced = errors.New("this controller is restarting, because its group was recovered")

func (s *storage) incarnation() (uint64, error) {
	number, err := s.log.GetUint64([]byte(incarnationField))
	if errors.Is(err, raftbolt.ErrKeyNotFound) {
		return 0, nil
	}
	return number, err
}

// heard takes note of another node's incarnation.
func (t *transport) heard(incarnation uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.latest.Store(max(t.latest.Load(), incarnation))
}

// replaced reports whether a later incarnation has begun.
func (t *transport) replaced() bool { return t.latest.Load() > t.incarnation }

// Replaced reports whether the node has stopped for a later incarnation. Its owner then calls Rejoin.
func (n *Node) Replaced() bool { return n.transport.replaced() && !n.recovers.Load() }

type answer struct {
	Peer
	standing
	err error
}

// askAll asks the members and the configured peers at once.
func (n *Node) askAll() []answer {
	peers := n.Peers()
	for _, p := range n.opts.Peers {
		if indexOf(peers, p.ID) < 0 {
			peers = append(peers, p)
		}
	}
	peers = slices.DeleteFunc(peers, func(p Peer) bool { return p.ID == n.opts.Self.ID })
	return tasks.Map(peers, func(p Peer) answer {
		s, err := n.ask(p, callTimeout)
		return answer{p, s, err}
	})
}

// Survey returns the ids of the peers that do not respond, and a peer that is a better basis for a recovery, or the zero Peer.
func (n *Node) Survey() (silent []string, better Peer, err error) {
	answers, longest := n.askAll(), n.raft.LastIndex()
	if n.transport.replaced() {
		return nil, better, errReplaced
	}
	_, leads := n.Term()
	for _, a := range answers {
		switch {
		case a.err != nil:
			silent = append(silent, a.ID)
		case !a.Recovers:
			return nil, better, fmt.Errorf("the controller %s runs an older release, which would go on beside this one: upgrade it or stop it", a.ID)
		case leads:
		case a.Leads:
			return nil, a.Peer, nil
		case a.LastIndex > longest:
			better, longest = a.Peer, a.LastIndex
		}
	}
	return silent, better, nil
}

// Replay gives an empty machine the state that a recovery would keep: that of the whole log, committed or not.
func (n *Node) Replay(m Machine) error {
	snapshots, err := n.storage.snapshots.List()
	if err != nil {
		return err
	}
	next := uint64(1)
	if len(snapshots) > 0 {
		meta, data, err := n.storage.snapshots.Open(snapshots[0].ID)
		if err != nil {
			return err
		}
		if err := errors.Join(fsm{m}.Restore(data), data.Close()); err != nil {
			return err
		}
		next = meta.Index + 1
	}
	last, err := n.storage.log.LastIndex()
	for ; err == nil && next <= last; next++ {
		var entry raft.Log
		if err = n.storage.log.GetLog(next, &entry); err == nil && entry.Type == raft.LogCommand {
			fsm{m}.Apply(&entry)
		}
	}
	return err
}

// Recover closes the node, and returns its successor, which is the only member of a new incarnation. If it returns n with an
// error, a restart of the process continues with the state that n had.
func (n *Node) Recover() (*Node, error) {
	incarnation := max(n.transport.latest.Load()+1, uint64(max(time.Now().UnixMilli(), 0)))
	// The number is saved before anybody hears of it. Otherwise a crash would make this node give up its state too.
	if err := n.storage.log.SetUint64([]byte(incarnationField), incarnation); err != nil {
		return n, err
	}
	n.recovers.Store(true)
	n.transport.heard(incarnation)
	n.askAll() // the living peers stop before they can elect a leader among themselves
	empty := n.raft.LastIndex() == 0
	alone := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(n.opts.Self.ID), Address: raft.ServerAddress(n.opts.Self.Addr)}}}
	err := errors.Join(n.Close(), n.opts.Machine.Restore(nil))
	if err == nil && empty {
		err = os.RemoveAll(n.opts.Dir) // it may have voted, which raft takes for state
	}
	if err != nil {
		return n, err
	}
	return n.reopen(incarnation, func(cfg *raft.Config, s *storage, t *transport) error {
		if empty {
			return raft.BootstrapCluster(cfg, s.log, s.log, s.snapshots, t, alone)
		}
		return raft.RecoverCluster(cfg, fsm{n.opts.Machine}, s.log, s.log, s.snapshots, t, alone)
	})
}

// Rejoin closes a replaced node, and returns an empty successor. After an error it returns n, and may be repeated.
func (n *Node) Rejoin() (*Node, error) {
	empty, dir := n.raft.LastIndex() == 0, n.opts.Dir
	if err := errors.Join(n.Close(), n.opts.Machine.Restore(nil)); err != nil {
		return n, err
	}
	if _, err := os.Stat(dir); err == nil && !empty {
		if err := cmp.Or(os.RemoveAll(dir+replacedSuffix), os.Rename(dir, dir+replacedSuffix)); err != nil {
			return n, err
		}
		n.opts.Log.WithField("formerState", dir+replacedSuffix).Warn("another controller was recovered: this one rejoins with its state")
	}
	if err := os.RemoveAll(dir); err != nil {
		return n, err
	}
	return n.reopen(n.transport.latest.Load(), nil)
}

func (n *Node) reopen(incarnation uint64, prepare func(*raft.Config, *storage, *transport) error) (*Node, error) {
	next, err := open(n.opts, incarnation, prepare)
	if err != nil {
		return n, err
	}
	return next, nil
}

// vacant returns the configured peers that a recovered group lacks.
func (n *Node) vacant() []Peer {
	if n.transport.incarnation == 0 {
		return nil
	}
	members := n.Peers()
	return slices.DeleteFunc(slices.Clone(n.opts.Peers), func(p Peer) bool { return indexOf(members, p.ID) >= 0 })
}

// refill adds the vacant peers as soon as they run with empty directories.
func (n *Node) refill() {
	for n.transport.incarnation > 0 && tasks.Pause(n.ctx, refillInterval) {
		if _, leads := n.Term(); !leads {
			continue
		}
		for _, p := range n.vacant() {
			if s, err := n.ask(p, callTimeout); err != nil || s.LastIndex > 0 {
				continue // Health names it
			}
			if err := n.Add(p); err != nil {
				n.opts.Log.WithError(fmt.Errorf("%s: %w", p.ID, err)).Warn("cannot add an empty controller to the recovered group")
			} else {
				n.opts.Log.WithField("peer", p.ID).Info("an empty controller joined the recovered group")
			}
		}
	}
}
