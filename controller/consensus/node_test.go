package consensus

import (
	"errors"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/freeport"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/testlog"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/server"
)

// register is a Machine that keeps its last entry.
type register struct{ atomic.Value }

func (r *register) Apply(entry []byte) error  { r.Store(string(entry)); return nil }
func (r *register) Restore(data []byte) error { return r.Apply(data) }
func (r *register) Snapshot() ([]byte, error) { return []byte(r.Load().(string)), nil }

type member struct {
	*Node
	options Options
	state   *register
	deaf    atomic.Bool
	stop    func()
}

// configure returns three members whose timeouts never end, so only campaigns elect.
func configure(t *testing.T) (list []*member) {
	peers := []Peer{{ID: "a", Addr: freeport.Addr(t)}, {ID: "b", Addr: freeport.Addr(t)}, {ID: "c", Addr: freeport.Addr(t)}}
	log := testlog.Quiet()
	for _, p := range peers {
		list = append(list, &member{options: Options{
			ControllerGroup: config.ControllerGroup{Self: p, Peers: peers}, Dir: t.TempDir(), Log: log, ElectionTimeout: time.Hour,
		}})
	}
	return list
}

func (m *member) start(t *testing.T) {
	m.state = new(register)
	m.options.Machine = m.state
	n := require.Value(Open(m.options))(t)
	route := remoting.Route{Code: remoting.ControllerRaft, Class: remoting.Query, Handler: func(ex *remoting.Exchange) error {
		if m.deaf.Load() {
			return errors.New("cut off")
		}
		return n.Serve(ex)
	}}
	router := remoting.NewRouter([]remoting.Route{route}, remoting.RouterOptions{Log: m.options.Log})
	port, err := server.New(server.Options{Addr: m.options.Self.Addr, NumEventLoop: 1, Router: router, OnClose: n.ConnClosed})
	require.NoError(t, err)
	require.NoError(t, port.Start())
	m.Node, m.stop = n, sync.OnceFunc(func() { require.NoError(t, n.Close()); port.Abort() })
	t.Cleanup(m.stop)
}

func (m *member) lead(t *testing.T) (term Term) {
	var last time.Time
	await.Until(t, "a term", func() (ok bool) {
		if m.raft.State() != raft.Leader && time.Since(last) > 2*callTimeout {
			last = time.Now()
			m.campaign()
		}
		term, ok = m.Term()
		return ok
	})
	return term
}

// startAll returns a group in which the first member leads and all have the whole log.
func startAll(t *testing.T) ([]*member, Term) {
	group := configure(t)
	for _, m := range group {
		m.start(t)
	}
	await.Until(t, "the founding", func() bool { return len(group[0].Peers()) == 3 })
	term := group[0].lead(t)
	for _, m := range group {
		await.Until(t, "the log", func() bool { return m.raft.LastIndex() == group[0].raft.LastIndex() })
	}
	return group, term
}

func TestFirstStart_NeedsAllPeersToAgree(t *testing.T) {
	t.Parallel()
	group := configure(t)
	group[0].start(t)
	group[1].start(t)
	await.Until(t, "the missing peer is named", func() bool { return strings.Contains(group[0].Health().Reason, "and c at") })
	group[2].options.Peers = group[2].options.Peers[1:]
	group[2].start(t)
	await.Until(t, "the other list is named", func() bool { return strings.Contains(group[0].Health().Reason, "[b c]") })
}

func TestStoppedLeader_IsOpposedWithoutATimeout(t *testing.T) {
	t.Parallel()
	group, term := startAll(t)
	group[0].stop()
	await.Until(t, "an election", func() bool { return group[1].raft.CurrentTerm() > term.Number })
}

func TestResign_PassesOverAStoppedPeer(t *testing.T) {
	t.Parallel()
	group, _ := startAll(t)
	group[1].stop()
	group[2].Resign() // a follower has nothing to pass on
	await.Until(t, "the successor", func() bool {
		group[0].Resign()
		_, leads := group[2].Term()
		return leads
	})
}

func TestDeposedLeader_ConfirmsAndCommitsNothing(t *testing.T) {
	t.Parallel()
	group, old := startAll(t)
	require.NoError(t, group[0].Confirm(old))
	group[0].deaf.Store(true)
	term := group[1].lead(t)
	require.NoError(t, group[1].Commit(term, []byte("new")))
	assert.ErrorIs(t, group[0].Confirm(old), ErrNotLeader, "the old leader confirmed a read")
	assert.ErrorIs(t, group[1].Commit(old, []byte("stale")), ErrNotLeader, "a decision of an earlier term")
	assert.Equal(t, group[1].state.Load(), "new", "a decision of an earlier term")
}

func TestSnapshot_RestoresAnEmptiedAndARestartedNode(t *testing.T) {
	t.Parallel()
	group, term := startAll(t)
	leader, emptied := group[0], group[2]
	emptied.stop()
	require.NoError(t, os.RemoveAll(emptied.options.Dir))
	require.NoError(t, leader.Commit(term, []byte("kept")))
	cfg := leader.raft.ReloadableConfig()
	cfg.TrailingLogs = 0
	require.NoError(t, leader.raft.ReloadConfig(cfg))
	require.NoError(t, leader.raft.Snapshot().Error())
	for _, m := range []*member{emptied, leader} {
		m.stop()
		m.start(t)
		await.Until(t, "the state", func() bool { return m.state.Load() == "kept" && len(m.Peers()) == 3 })
	}
}

func TestEmptiedNode_DoesNotVote(t *testing.T) {
	t.Parallel()
	group, _ := startAll(t)
	survivor, emptied := group[1], group[2]
	group[0].stop()
	emptied.stop()
	require.NoError(t, os.RemoveAll(emptied.options.Dir))
	survivor.stop()
	emptied.start(t)
	survivor.start(t)
	vote := &raft.RequestVoteRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, LastLogIndex: survivor.raft.LastIndex()}
	err := survivor.transport.call(emptied.options.Self, callTimeout, envelope{Vote: vote}, new(raft.RequestVoteResponse))
	assert.ErrorContains(t, err, "has no state")
	err = survivor.transport.call(emptied.options.Self, callTimeout, envelope{Vote: vote, Voters: 2}, new(raft.RequestVoteResponse))
	assert.ErrorContains(t, err, "has no state", "for a candidate that has missed the third member")

	emptied.stop()
	emptied.options.Peers = emptied.options.Peers[1:]
	survivor.stop() // or its next call could use the connection to the former process
	emptied.start(t)
	survivor.start(t)
	err = survivor.transport.call(emptied.options.Self, callTimeout, envelope{Vote: vote, Voters: 2}, new(raft.RequestVoteResponse))
	assert.NoError(t, err, "in a group of two")
}
