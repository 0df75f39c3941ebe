package slavesync

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/maphash"
	"strconv"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/remoting"
)

// replicatedWaitMs is how long an answer to a RocketMQ slave waits for the replicas. The slave gives up after 3 s.
const replicatedWaitMs = 1000

const pollMs = 5 // between looks at the replicas

// Server is the master's side. It runs nothing by itself.
type Server struct {
	state     *State
	parts     []Part
	seed      maphash.Seed // keeps the stamps of two runs apart
	standby   func() bool
	wireClock clock.Clock
}

// NewServer returns a Server that refuses replicas while standby reports true.
func NewServer(state *State, standby func() bool, wireClock clock.Clock) *Server {
	parts := append(state.parts(), state.settingsParts()...)
	return &Server{state: state, parts: parts, seed: maphash.MakeSeed(), standby: standby, wireClock: wireClock}
}

// Routes returns the request codes and their handlers.
func (s *Server) Routes() []remoting.Route {
	return []remoting.Route{{
		Code: remoting.GetReplicaState, Does: remoting.Reads, Name: "GET_REPLICA_STATE", Class: remoting.Admin, Handler: s.serve,
		Since: "WheelMQ", Test: "broker/standby_state_test.go",
	}}
}

var errNotMaster = &remoting.Error{Code: remoting.ServiceNotAvailable, Remark: "the broker is not a master"}

func (s *Server) serve(ex *remoting.Exchange) (err error) {
	if s.standby() {
		return errNotMaster
	}
	var req request
	if err := json.Unmarshal(ex.Req.Body, &req); err != nil {
		return remoting.Errorf(remoting.SystemError, "the body is malformed: %v", err)
	}
	// A master in standby has no progress of its own, but a new slave must have the tables before it becomes electable.
	inherits := s.state.Inherits != nil && s.state.Inherits()
	if !inherits {
		s.takeFromSlave(&req)
	}
	a := answer{Parts: make(map[string]content)}
	_, logged := req.Stamps[partTables]
	if log := s.state.Changes; log != nil {
		a.Settled, logged = log.Settled(), logged && log.Logs()
	}
	for i := range s.parts {
		p := &s.parts[i]
		if (logged && p.logged()) || (!logged && p.Name == partTables) || (inherits && p.Progress) {
			continue
		}
		if stamp, wanted := req.Stamps[p.Name]; wanted && p.Export != nil {
			c, err := s.export(p, stamp)
			if err == nil {
				err = c.pack()
			}
			if err != nil {
				return fmt.Errorf("export %s: %w", p.Name, err)
			}
			a.Parts[p.Name] = c
		}
	}
	a.LogEnd = s.state.Store.MaxCommitLogOffset()
	if inherits {
		a.LogEnd, a.Inherits = a.Settled, true
	}
	ex.Reply.Body, err = json.Marshal(a)
	return err
}

// takeFromSlave takes what consumers have left at a slave.
func (s *Server) takeFromSlave(req *request) {
	for _, o := range req.Offsets {
		if s.state.Groups.Get(o.Group) != nil && s.state.Topics.GetString(o.Topic) != nil {
			s.state.Differences.Use(difference.SlaveOffsetsReturn)
			s.state.Offsets.Return(o)
		}
	}
	if s.state.Lanes != nil {
		s.state.Lanes.Await(req.Lanes)
	}
}

func (s *Server) export(p *Part, known string) (content, error) {
	var stamp string
	if p.Version != nil {
		if stamp = strconv.FormatUint(maphash.Comparable(s.seed, p.Version()), 36); stamp == known {
			return content{Stamp: stamp}, nil
		}
	}
	body, err := p.Export()
	if err != nil {
		return content{}, err
	}
	c := hashed(s.seed, body)
	c.Stamp = cmp.Or(stamp, c.Stamp)
	if c.Stamp == known {
		c.Body = nil
	}
	return c, nil
}

// ConsumerOffsets answers GET_ALL_CONSUMER_OFFSET (43). A RocketMQ slave learns nothing about messages in flight, so
// a pop group's offset is that of its first one.
func (s *Server) ConsumerOffsets() ([]byte, error) {
	offsets := s.state.Offsets.Snapshot()
	s.state.Pops.Rewind(offsets)
	return s.whenReplicated(json.Marshal(offsets))
}

// DelayOffsets answers GET_ALL_DELAY_OFFSET (45).
func (s *Server) DelayOffsets() ([]byte, error) { return s.whenReplicated(s.state.Levels.Marshal()) }

// whenReplicated returns progress once the connected replicas have the log that it relies on.
func (s *Server) whenReplicated(body []byte, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	return body, s.AwaitReplicas()
}

// AwaitReplicas waits briefly until the connected replicas have the current log.
func (s *Server) AwaitReplicas() error {
	s.state.Differences.Use(difference.OffsetsSafeForSlaves)
	end := s.state.Store.MaxCommitLogOffset()
	for waited := 0; s.state.Store.Replicated() < end; waited += pollMs {
		if waited >= replicatedWaitMs {
			return remoting.Errorf(remoting.SystemBusy,
				"a replica lacks the log up to offset %d; with these offsets it would skip messages", end)
		}
		tasks.Wait(context.Background(), s.wireClock, s.wireClock.NowMillis()+pollMs, nil)
	}
	return nil
}
