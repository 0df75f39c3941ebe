package consensus

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
)

// A standing is what a node says about itself outside raft.
type standing struct {
	Leads      bool     `json:"leads"`
	LastIndex  uint64   `json:"lastIndex"`
	Configured []string `json:"configured"` // the ids in its file
	Members    []string `json:"members"`    // the ids in its log
	Recovers   bool     `json:"recovers"`   // its release knows of incarnations
}

func (n *Node) ask(p Peer, timeout time.Duration) (s standing, err error) {
	err = n.transport.call(p, timeout, envelope{}, &s)
	return s, err
}

// Serve handles CONTROLLER_RAFT. It blocks.
func (n *Node) Serve(ex *remoting.Exchange) error {
	response, err := n.answer(ex)
	if err != nil {
		return remoting.Errorf(remoting.ControllerInvalidRequest, "%v", err)
	}
	ex.Reply.Body, err = json.Marshal(response)
	return err
}

func (n *Node) answer(ex *remoting.Exchange) (any, error) {
	var e envelope
	if err := json.Unmarshal(ex.Req.Body, &e); err != nil {
		return nil, err
	}
	if e.Group != n.opts.Name || e.To != n.opts.Self.ID {
		return nil, fmt.Errorf("this is controller %q of group %q, not %.64q of %.64q", n.opts.Self.ID, n.opts.Name, e.To, e.Group)
	}
	n.transport.heard(e.Incarnation)
	ex.Reply.Ext.String(incarnationField, strconv.FormatUint(n.transport.latest.Load(), 10))
	switch {
	case n.transport.replaced():
		return nil, errReplaced
	case e.forRaft() && e.Incarnation != n.transport.incarnation:
		return nil, errors.New("the sender has the state from before the recovery of its group")
	// A node that has lost its directory has forgotten what it has confirmed. With its vote, a peer that has missed the last
	// decisions would lead, and elect a broker that lacks messages. The first entry only founds the group. In a group of two,
	// every decision has needed the candidate. Its word is not enough for that, because it may have missed a third member.
	case e.candidateIndex() > 1 && (e.Voters != 2 || len(n.opts.Peers) != 2) && n.raft.LastIndex() == 0:
		return nil, errors.New("this controller has no state, and votes only after a leader has sent it")
	case e.Append != nil && slices.Contains(e.Append.Entries, nil):
		return nil, errors.New("an entry is null")
	case e.Append != nil:
		n.leaderConn.Store(ex.Conn.ID())
		return n.transport.deliver(e.Append, nil)
	case e.PreVote != nil:
		return n.transport.deliver(e.PreVote, nil)
	case e.Vote != nil:
		return n.transport.deliver(e.Vote, nil)
	case e.TimeoutNow != nil:
		return n.transport.deliver(e.TimeoutNow, nil)
	case e.Install != nil:
		return n.transport.deliver(e.Install, bytes.NewReader(e.Snapshot))
	}
	return standing{n.raft.State() == raft.Leader, n.raft.LastIndex(), ids(n.opts.Peers), ids(n.Peers()), true}, nil
}

// ConnClosed tells the node that a connection to its port has ended. It does not block.
func (n *Node) ConnClosed(conn remoting.Conn) {
	if conn.ID() == n.leaderConn.Load() {
		n.suspect.Wake()
	}
}

// turn separates the campaigns of the followers, so that they do not split the vote.
const turn = 150 * time.Millisecond

// replaceDeadLeaders starts an election as soon as the leader's process has ended. Raft would wait for up to three
// election timeouts, and a master that ended with that process would not be replaced meanwhile.
func (n *Node) replaceDeadLeaders() {
	for n.suspect.Await(n.ctx.Done()) {
		leader := n.Leader()
		rank := slices.Index(slices.DeleteFunc(ids(n.Peers()), func(id string) bool { return id == leader.ID }), n.opts.Self.ID)
		if leader.ID == "" || rank < 0 {
			continue
		}
		if s, err := n.ask(leader, turn); (err == nil && s.Leads) || !tasks.Pause(n.ctx, time.Duration(rank)*turn) {
			continue
		}
		// A vote for an earlier candidate counts as contact.
		if time.Since(n.raft.LastContact()) >= time.Duration(rank)*turn && n.raft.State() == raft.Follower {
			n.campaign()
		}
	}
}

// campaign starts an election now, as if the leader had handed over. An election is safe at any time.
func (n *Node) campaign() {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	_, _ = n.transport.deliver(&raft.TimeoutNowRequest{RPCHeader: header}, nil) // fails only during Close
}
