package consensus

import (
	"context"
	"encoding/json"
	"io"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/wheelmq/wheelmq/internal/base/conns"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
)

const (
	callTimeout     = 2 * time.Second
	snapshotTimeout = time.Minute
	retryInterval   = 100 * time.Millisecond
)

// An envelope is the body of CONTROLLER_RAFT. It holds one of raft's requests, or none to ask for a standing.
type envelope struct {
	Group string `json:"group"`
	To    string `json:"to"`
	// Incarnation is the latest that the sender knows of. Only a node of that incarnation sends raft's requests.
	Incarnation uint64 `json:"incarnation,omitempty"`
	Voters      int    `json:"voters,omitempty"` // the size of a candidate's group

	Append     *raft.AppendEntriesRequest   `json:"append,omitempty"`
	PreVote    *raft.RequestPreVoteRequest  `json:"preVote,omitempty"`
	Vote       *raft.RequestVoteRequest     `json:"vote,omitempty"`
	TimeoutNow *raft.TimeoutNowRequest      `json:"timeoutNow,omitempty"`
	Install    *raft.InstallSnapshotRequest `json:"install,omitempty"`
	Snapshot   []byte                       `json:"snapshot,omitempty"`
}

func (e *envelope) forRaft() bool {
	return e.Append != nil || e.PreVote != nil || e.Vote != nil || e.TimeoutNow != nil || e.Install != nil
}

// candidateIndex returns the last index of the log of a node that asks for a vote, or 0.
func (e *envelope) candidateIndex() uint64 {
	switch {
	case e.Vote != nil:
		return e.Vote.LastLogIndex
	case e.PreVote != nil:
		return e.PreVote.LastLogIndex
	}
	return 0
}

// transport implements raft.Transport and raft.WithPreVote.
type transport struct {
	ctx      context.Context
	opts     Options
	inbox    chan raft.RPC
	persists func(p Peer, term uint64) bool // whether entries for a peer are still wanted
	voters   func() int
	pool     conns.Pool

	incarnation uint64        // see recover.go
	latest      atomic.Uint64 // the highest incarnation that it has heard of

	mu       sync.Mutex           // guards followed, and changes of latest
	followed map[string]time.Time // when the last request was sent whose term the peer accepted
}

func newTransport(ctx context.Context, opts Options, incarnation uint64, persists func(Peer, uint64) bool) *transport {
	t := &transport{
		ctx: ctx, opts: opts, incarnation: incarnation, inbox: make(chan raft.RPC), persists: persists,
		pool: conns.Pool{AtTimeout: conns.Redial}, followed: make(map[string]time.Time),
	}
	t.heard(incarnation)
	return t
}

// resolve prefers the configured address to the one in the log, so that an operator can move a controller.
func (t *transport) resolve(id raft.ServerID, addr raft.ServerAddress) Peer {
	if i := indexOf(t.opts.Peers, string(id)); i >= 0 {
		return t.opts.Peers[i]
	}
	return Peer{ID: string(id), Addr: string(addr)}
}

func (t *transport) call(to Peer, timeout time.Duration, request envelope, response any) error {
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	request.Group, request.To = t.opts.Name, to.ID
	request.Incarnation = t.latest.Load()
	if request.forRaft() && request.Incarnation != t.incarnation {
		return errReplaced
	}
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	conn, err := t.pool.Get(ctx, to.Addr, t.opts.Dialer.Dial)
	if err != nil {
		return err
	}
	reply, err := conn.Exchange(ctx, remoting.ControllerRaft, new(remoting.ExtWriter), body)
	if err != nil {
		return err
	}
	text, _ := reply.Ext.Get(incarnationField)
	incarnation, _ := strconv.ParseUint(string(text), 10, 64) // 0 from a release that has none
	t.heard(incarnation)
	if reply.Code != remoting.Success {
		return &remoting.Error{Code: reply.Code, Remark: reply.Remark}
	}
	return json.Unmarshal(reply.Body, response)
}

func (t *transport) followedAt(addr string) time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.followed[addr]
}

// deliver hands a request to raft and returns the response.
func (t *transport) deliver(request any, data io.Reader) (any, error) {
	answer, inbox := make(chan raft.RPCResponse, 1), t.inbox
	rpc := raft.RPC{Command: request, Reader: data, RespChan: answer}
	for {
		select {
		case inbox <- rpc:
			inbox = nil
		case a := <-answer:
			return a.Response, a.Error
		case <-t.ctx.Done():
			return nil, raft.ErrRaftShutdown
		}
	}
}

func isHeartbeat(r *raft.AppendEntriesRequest) bool {
	return r.PrevLogEntry == 0 && len(r.Entries) == 0 && r.LeaderCommitIndex == 0
}

// AppendEntries repeats entries until the peer is back. Raft's own backoff grows to ten seconds, in which a restarted
// controller would not count towards the majority.
func (t *transport) AppendEntries(id raft.ServerID, addr raft.ServerAddress,
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	for to := t.resolve(id, addr); ; {
		sent := time.Now()
		err := t.call(to, callTimeout, envelope{Append: req}, resp)
		t.mu.Lock()
		if err == nil && resp.Term == req.Term && sent.After(t.followed[to.Addr]) {
			t.followed[to.Addr] = sent
		}
		t.mu.Unlock()
		if err == nil || isHeartbeat(req) || !tasks.Pause(t.ctx, retryInterval) || !t.persists(to, req.Term) {
			return err
		}
	}
}

func (t *transport) RequestPreVote(id raft.ServerID, addr raft.ServerAddress,
	req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return t.call(t.resolve(id, addr), callTimeout, envelope{PreVote: req, Voters: t.voters()}, resp)
}

func (t *transport) RequestVote(id raft.ServerID, addr raft.ServerAddress,
	req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return t.call(t.resolve(id, addr), callTimeout, envelope{Vote: req, Voters: t.voters()}, resp)
}

func (t *transport) TimeoutNow(id raft.ServerID, addr raft.ServerAddress,
	req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	return t.call(t.resolve(id, addr), callTimeout, envelope{TimeoutNow: req}, resp)
}

func (t *transport) InstallSnapshot(id raft.ServerID, addr raft.ServerAddress,
	req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, r io.Reader) error {
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return t.call(t.resolve(id, addr), snapshotTimeout, envelope{Install: req, Snapshot: data}, resp)
}

func (*transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// SetHeartbeatHandler declines the fast path, which changes the term concurrently with raft's main loop.
func (*transport) SetHeartbeatHandler(func(raft.RPC)) {}

func (t *transport) Consumer() <-chan raft.RPC                                { return t.inbox }
func (t *transport) LocalAddr() raft.ServerAddress                            { return raft.ServerAddress(t.opts.Self.Addr) }
func (*transport) EncodePeer(_ raft.ServerID, addr raft.ServerAddress) []byte { return []byte(addr) }
func (*transport) DecodePeer(addr []byte) raft.ServerAddress                  { return raft.ServerAddress(addr) }
