package consensus

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/health"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/model/finding"
)

// A Peer is a member of the group.
type Peer = config.ControllerPeer

func indexOf(peers []Peer, id string) int {
	return slices.IndexFunc(peers, func(p Peer) bool { return p.ID == id })
}

func ids(peers []Peer) (list []string) {
	for _, p := range peers {
		list = append(list, p.ID)
	}
	slices.Sort(list)
	return list
}

// Peers returns the members according to the log. A node that has not joined has none.
func (n *Node) Peers() (peers []Peer) {
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		peers = append(peers, n.transport.resolve(s.ID, s.Address))
	}
	return peers
}

// Leader returns the leader, or the zero Peer if none is known.
func (n *Node) Leader() Peer {
	addr, id := n.raft.LeaderWithID()
	return n.transport.resolve(id, addr)
}

func (n *Node) size() int {
	<-n.opened
	return len(n.Peers())
}

func (n *Node) replicatesTo(p Peer, term uint64) bool {
	<-n.opened
	return n.leadsIn(term) && slices.Contains(n.Peers(), p)
}

// form founds the group if this node is new and so are all others.
func (n *Node) form() {
	for tries := 1; n.raft.LastIndex() == 0; tries++ {
		err := n.found()
		if err == nil {
			break
		}
		n.waiting.Store(&err)
		if tries%600 == 30 {
			n.opts.Log.WithError(err).Warn("this controller has not joined its group")
		}
		if !tasks.Pause(n.ctx, retryInterval) {
			return
		}
	}
	if slices.Equal(ids(n.Peers()), []string{n.opts.Self.ID}) && n.raft.State() == raft.Follower {
		n.campaign()
	}
}

// found needs an answer from every peer: two new nodes must not found a second group while the node that has the
// state is down.
func (n *Node) found() error {
	var first raft.Configuration
	for _, p := range n.opts.Peers {
		first.Servers = append(first.Servers, raft.Server{ID: raft.ServerID(p.ID), Address: raft.ServerAddress(p.Addr)})
		if p == n.opts.Self {
			continue
		}
		switch s, err := n.ask(p, callTimeout); {
		case err != nil:
			return fmt.Errorf("the first startup requires all controllers, and %s at %s failed: %w", p.ID, p.Addr, err)
		case s.LastIndex > 1 && slices.Contains(s.Members, n.opts.Self.ID):
			return fmt.Errorf("this controller has lost its state, and gets it from the next leader: start the others, "+
				"or run wheelmq controller recover -a %s if a majority is lost", p.Addr)
		case s.LastIndex > 1, s.LastIndex > 0 && !slices.Contains(s.Members, n.opts.Self.ID) && n.transport.incarnation > 0:
			return n.notAMember(p)
		case !slices.Equal(s.Configured, ids(n.opts.Peers)):
			return fmt.Errorf("%s lists the controllers %v: configure the same list on every controller", p.ID, s.Configured)
		}
	}
	return n.await(n.raft.BootstrapCluster(first))
}

func (n *Node) notAMember(member Peer) error {
	return fmt.Errorf("the group is running without this controller: run wheelmq controller add %s %s -a %s",
		n.opts.Self.ID, n.opts.Self.Addr, member.Addr)
}

// Add makes a running node a member.
func (n *Node) Add(p Peer) error {
	id, addr := raft.ServerID(p.ID), raft.ServerAddress(p.Addr)
	if configured := n.transport.resolve(id, addr); configured != p {
		return fmt.Errorf("the leader's configuration has %s at %s: update that entry or choose another id", p.ID, configured.Addr)
	}
	if strings.HasPrefix(n.opts.Self.Addr, ":") {
		return errors.New("the leader has no address for its peers: restart it with controllerDLegerPeers")
	}
	switch s, err := n.ask(p, callTimeout); {
	case err != nil:
		return fmt.Errorf("start %s at %s first: %w", p.ID, p.Addr, err)
	case s.LastIndex > 0 && indexOf(n.Peers(), p.ID) < 0:
		return fmt.Errorf("%s has the state of the controllers %v: empty its directory and list all peers in its file", p.ID, s.Members)
	}
	return n.await(n.raft.AddVoter(id, addr, 0, 0))
}

// Remove takes a node out of the group, unless the others would have no majority.
func (n *Node) Remove(id string) error {
	peers := n.Peers()
	i := indexOf(peers, id)
	if i < 0 {
		return fmt.Errorf("%.64q is not one of the controllers %v", id, ids(peers))
	}
	rest, answering := slices.Delete(peers, i, i+1), 0
	for _, p := range rest {
		if p == n.opts.Self {
			answering++
		} else if _, err := n.ask(p, callTimeout); err == nil {
			answering++
		}
	}
	if answering <= len(rest)/2 {
		return fmt.Errorf("without %s, %d of %d controllers respond, which is not a majority", id, answering, len(rest))
	}
	return n.await(n.raft.RemoveServer(raft.ServerID(id), 0, 0))
}

// Silent returns the ids of the peers that do not answer the leader. On a follower it returns none.
func (n *Node) Silent() []string {
	term, leads := n.Term()
	patience := callTimeout + n.opts.ElectionTimeout
	if !leads || time.Since(term.Since) < patience {
		return nil
	}
	return ids(slices.DeleteFunc(n.Peers(), func(p Peer) bool {
		return p == n.opts.Self || time.Since(n.transport.followedAt(p.Addr)) < patience
	}))
}

// Health reports what keeps the group from electing, or from surviving the next failure. Brokers serve without a
// controller, so the state is at worst degraded.
func (n *Node) Health() health.Result {
	var reason, command string
	switch peers, silent, waiting := n.Peers(), n.Silent(), n.waiting.Load(); {
	case n.transport.replaced():
		reason = errReplaced.Error()
	case len(peers) == 0 && waiting != nil:
		reason = (*waiting).Error()
	case len(peers) == 0:
		reason = "looking for the other controllers"
	case indexOf(peers, n.opts.Self.ID) < 0:
		reason = "this controller was removed from its group: stop it"
	case n.Leader().ID == "":
		reason = fmt.Sprintf("the controllers have no leader, so failover is unavailable: %d of %v must run and reach each other",
			len(peers)/2+1, ids(peers))
		command = finding.RecoverCommand + " -a " + n.opts.Self.Addr
		reason += fmt.Sprintf("; if they are lost for good, run %v", command)
	case len(silent) > 0:
		command = fmt.Sprintf("wheelmq controller remove %s -a %s", silent[0], n.opts.Self.Addr)
		reason = fmt.Sprintf("the controllers %v do not respond: start them, or run %v", silent, command)
	case len(n.vacant()) > 0:
		reason = fmt.Sprintf("the controllers %v have not rejoined since the recovery: start them, or remove them from controllerDLegerPeers",
			ids(n.vacant()))
	default:
		return health.Result{State: health.Up}
	}
	return health.Result{State: health.Degraded, Reason: reason, Commands: command}
}
