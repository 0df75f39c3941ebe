package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/wheelmq/wheelmq/broker/replica"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/tasks"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// Topology is the brokers and controllers of a cluster.
type Topology struct {
	Groups      []*ReplicaGroup `json:"groups"`
	Controllers []*Controller   `json:"controllers"`
	// Findings lists what needs attention, the worst cause first.
	Findings []finding.Finding `json:"findings"`
	// Problems repeats what is down, or degraded between servers, and Notes the other findings.
	Problems []replica.Problem `json:"problems"`
	Notes    []replica.Problem `json:"notes,omitempty"`

	foreign []string // the groups on which a controller's word does not count: of other clusters, or see hasNoControllers
}

// Refusal returns the error of a broker that has not let the user see its state, or nil.
func (t *Topology) Refusal() error {
	for _, g := range t.Groups {
		if refused := g.where((*Replica).refused); len(refused) > 0 {
			return refused[0].err
		}
	}
	return nil
}

func (r *Replica) refused() bool { return hasCode(r.err, remoting.NoPermission) }

// A ReplicaGroup is the brokers of one name.
type ReplicaGroup struct {
	Name     string     `json:"name"`
	Replicas []*Replica `json:"replicas"`
}

// A Replica is what a broker says about itself, completed by its master and its controller.
type Replica struct {
	replica.Status
	InSync   bool   `json:"inSync"`
	LagBytes int64  `json:"lagBytes"`
	Error    string `json:"error,omitempty"` // why it does not answer

	ownAddress  string // may differ from the one in routes
	err         error
	routed      bool // the name server has it as the master
	elected     bool // so has the controller
	controlled  bool // the controller has set BrokerID and InSync
	learner     bool
	permission  int // brokerPermission
	findings    []finding.Finding
	controllers []string
	settings    map[string]string // of a WheelMQ broker
}

// A Controller is one controller's answer.
type Controller struct {
	ID            string `json:"id"`
	Address       string `json:"address"`
	Leader        bool   `json:"leader"`
	KnowsNoLeader bool   `json:"knowsNoLeader,omitempty"`
	Error         string `json:"error,omitempty"`
}

// Registered returns the addresses of masters and slaves, by broker name and id.
func (c *Client) Registered(ctx context.Context) (map[string]remoting.BrokerData, error) {
	var info remoting.ClusterInfo
	err := c.readNameServer(ctx, remoting.GetBrokerClusterInfo, nil, &info)
	return info.BrokerAddrTable, err
}

// Topology asks every broker and controller, WheelMQ's or RocketMQ's. Without given controllers it takes those of the
// brokers' configurations.
func (c *Client) Topology(ctx context.Context, controllers []string) (*Topology, error) {
	t, err := c.topology(ctx, controllers)
	if err == nil && t.Refusal() != nil {
		return nil, t.Refusal()
	}
	return t, err
}

// registeredTopology returns the brokers that the name server lists, before they are asked.
func (c *Client) registeredTopology(ctx context.Context) (*Topology, error) {
	registered, err := c.Registered(ctx)
	if err != nil {
		return nil, err
	}
	t := &Topology{Groups: []*ReplicaGroup{}, Controllers: []*Controller{}, Problems: []replica.Problem{}}
	for _, b := range c.fixed {
		t.replica(b.Name, b.Addr).routed = true
	}
	for name, data := range registered {
		if !c.covers(data.Cluster) {
			t.foreign = append(t.foreign, name)
			continue
		}
		for id, addr := range data.BrokerAddrs {
			r := t.replica(name, addr)
			r.BrokerID, r.routed = id, id == masterID
		}
	}
	return t, nil
}

func (c *Client) topology(ctx context.Context, controllers []string) (*Topology, error) {
	t, err := c.registeredTopology(ctx)
	if err != nil {
		return nil, err
	}
	c.askReplicas(ctx, t)
	given := len(controllers) > 0
	for _, g := range t.Groups {
		if g.hasNoControllers() {
			t.foreign = append(t.foreign, g.Name)
		} else if !given {
			for _, r := range g.Replicas {
				controllers = append(controllers, r.controllers...)
			}
		}
	}
	c.askControllers(ctx, t, controllers)
	for _, leader := range t.leaders() {
		if err := c.askLeader(ctx, t, leader.Address); err != nil {
			leader.Leader, leader.Error = false, err.Error()
		}
	}
	c.askReplicas(ctx, t)
	compared, err := c.compareGroups(ctx, t)
	if err != nil {
		return nil, err
	}
	t.assess(compared...)
	return t, nil
}

// compareGroups finds what no single broker group can see.
func (c *Client) compareGroups(ctx context.Context, t *Topology) ([]finding.Finding, error) {
	clusters, err := c.SurveyClusters(ctx)
	if err != nil {
		return nil, err
	}
	ofUsers, intended := c.compareUsers(ctx, t)
	notes := slices.Concat(findingsOf(finding.Settings, clusters.Shared...), findingsOf(finding.Access, intended...))
	for i := range notes {
		notes[i].Severity = finding.Note
	}
	absent, err := c.absentFindings(ctx, t)
	return slices.Concat(absent, c.closedFindings(t, clusters), findingsOf(finding.Settings, clusters.Misspelled...),
		findingsOf(finding.Access, ofUsers...), c.laneFindings(ctx, t), c.nameServerFindings(ctx, t),
		c.nameServerDifferences(ctx, t), c.unreadFindings(ctx, t), notes), err
}

// replica returns the broker at an address, and adds an unknown broker to the topology.
func (t *Topology) replica(name, addr string) *Replica {
	i, found := slices.BinarySearchFunc(t.Groups, name, func(g *ReplicaGroup, name string) int { return cmp.Compare(g.Name, name) })
	if !found {
		t.Groups = slices.Insert(t.Groups, i, &ReplicaGroup{Name: name})
	}
	g := t.Groups[i]
	for _, r := range g.Replicas {
		if r.Address == addr || r.ownAddress == addr {
			return r
		}
	}
	g.Replicas = append(g.Replicas, &Replica{Status: replica.Status{BrokerName: name, Address: addr}})
	return g.Replicas[len(g.Replicas)-1]
}

// askReplicas asks the brokers that have not been asked yet.
func (c *Client) askReplicas(ctx context.Context, t *Topology) {
	var list []*Replica
	for _, g := range t.Groups {
		list = append(list, g.Replicas...)
	}
	list = slices.DeleteFunc(list, func(r *Replica) bool { return r.Role != "" })
	_ = each(len(list), noProgress, func(i int) error {
		r := list[i]
		r.err = c.askReplica(ctx, r)
		if r.err != nil {
			r.Role, r.Error = replica.Unknown, r.err.Error()
		}
		if r.err == nil || r.refused() {
			r.findings = c.askFindings(ctx, r)
		}
		return nil
	})
}

func (c *Client) askReplica(ctx context.Context, r *Replica) error {
	keys, err := c.Config(ctx, Broker{Addr: r.Address})
	if err != nil {
		return err
	}
	r.Mode = replica.Plain
	if keys["enableControllerMode"] == "true" {
		r.Mode, r.controllers = replica.Controlled, (&config.Replication{ControllerAddr: keys["controllerAddr"]}).Controllers()
	}
	r.permission, _ = strconv.Atoi(keys["brokerPermission"]) // an unknown one allows nothing
	r.learner = keys["asyncLearner"] == "true"
	status, err := c.ReplicaStatus(ctx, r.Address)
	if hasCode(err, remoting.RequestCodeNotSupported) {
		r.Cluster = keys["brokerClusterName"]
		return c.askRocketMQ(ctx, r, keys)
	} else if err == nil {
		r.ownAddress, status.Address = status.Address, r.Address
		r.Status, r.settings = status, keys
	}
	return err
}

// askRocketMQ fills in what GET_BROKER_HA_STATUS (907) tells.
func (c *Client) askRocketMQ(ctx context.Context, r *Replica, keys map[string]string) error {
	const housekeepingMs = 20_000
	var ha struct {
		Master                   bool
		MasterCommitLogMaxOffset int64
		HAClientRuntimeInfo      struct{ MaxOffset, LastReadTimestamp int64 } `json:"haClientRuntimeInfo"`
	}
	if err := c.read(ctx, r.Address, remoting.GetBrokerHAStatus, nil, &ha); hasCode(err, remoting.RequestCodeNotSupported) {
		return c.askRocketMQ4(ctx, r, keys)
	} else if err != nil {
		return err
	}
	r.Role = replica.Master
	r.Writable = ha.Master
	r.MaxOffset = ha.MasterCommitLogMaxOffset
	if slave := ha.HAClientRuntimeInfo; !ha.Master {
		connected := clock.Real{}.NowMillis()-slave.LastReadTimestamp < housekeepingMs
		r.Role, r.MaxOffset = replica.Slave, slave.MaxOffset
		r.Upstream = &replica.Link{Connected: connected, InSync: connected, Offset: slave.MaxOffset}
	}
	return nil
}

// askRocketMQ4 asks a broker that tells nothing about its connections, so only the lag says whether it is in sync.
func (c *Client) askRocketMQ4(ctx context.Context, r *Replica, keys map[string]string) error {
	info, err := c.Runtime(ctx, Broker{Addr: r.Address})
	if err != nil {
		return err
	}
	if r.MaxOffset, err = strconv.ParseInt(info["commitLogMaxOffset"], 10, 64); err != nil {
		return fmt.Errorf("commitLogMaxOffset of %s: %w", r.Address, err)
	}
	r.Role, r.Writable = replica.Master, keys["brokerRole"] != "SLAVE"
	if !r.Writable {
		r.Role, r.Upstream = replica.Slave, &replica.Link{InSync: true, Offset: r.MaxOffset}
	}
	return nil
}

// askControllers asks the given controllers and the peers that they name.
func (c *Client) askControllers(ctx context.Context, t *Topology, addrs []string) {
	known, ids := make(map[string]*Controller), make(map[string]string)
	for range 2 {
		addrs = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(addrs))), func(a string) bool { return known[a] != nil })
		answers, errs := askAll(addrs, func(addr string) (remoting.ControllerMetadata, error) { return c.controllerMetadata(ctx, addr) })
		for i, meta := range answers {
			known[addrs[i]] = &Controller{Address: addrs[i], Leader: meta.IsLeader}
			if errs[i] != nil {
				known[addrs[i]].Error = errs[i].Error()
			} else {
				known[addrs[i]].KnowsNoLeader = !meta.IsLeader && meta.LeaderID == "" && meta.LeaderAddress == ""
			}
			for peer := range strings.SplitSeq(meta.Peers, ";") {
				// jRaft lists raft addresses without ids.
				if id, addr, _ := strings.Cut(peer, ":"); strings.Contains(addr, ":") && !strings.Contains(addr, ",") {
					ids[addr] = id
				}
			}
		}
		if len(ids) <= len(known) {
			break // the peers are these, perhaps under other names
		}
		addrs = slices.Collect(maps.Keys(ids))
	}
	for _, addr := range slices.Sorted(maps.Keys(known)) {
		known[addr].ID = ids[addr]
		t.Controllers = append(t.Controllers, known[addr])
	}
}

func (t *Topology) leaders() []*Controller {
	return slices.DeleteFunc(slices.Clone(t.Controllers), func(c *Controller) bool { return !c.Leader })
}

func (c *Client) controllerMetadata(ctx context.Context, addr string) (meta remoting.ControllerMetadata, err error) {
	reply, err := c.ask(ctx, addr, remoting.ControllerGetMetadataInfo, nil, nil)
	if err == nil {
		err = remoting.DecodeHeader(&reply.Ext, &meta)
	}
	return meta, err
}

// askLeader adds what the controller knows, including the brokers that are down. WheelMQ's controller lists all
// groups for no name; RocketMQ's needs their names.
func (c *Client) askLeader(ctx context.Context, t *Topology, addr string) error {
	names := []string{}
	var got remoting.BrokerReplicasInfo
	err := c.post(ctx, addr, remoting.ControllerGetSyncStateData, names, 0, &got)
	if hasCode(err, remoting.SystemError) {
		if len(t.Groups) == 0 {
			return nil
		}
		for _, g := range t.Groups {
			names = append(names, g.Name)
		}
		err = c.post(ctx, addr, remoting.ControllerGetSyncStateData, names, 0, &got)
	}
	for name, info := range got.ReplicasInfoTable {
		if slices.Contains(t.foreign, name) {
			continue
		}
		for _, rejected := range info.Rejected {
			t.Findings = append(t.Findings, finding.Rejected(name, rejected))
		}
		for i, m := range slices.Concat(info.InSyncReplicas, info.NotInSyncReplicas) {
			r := t.replica(name, m.BrokerAddress)
			if r.controlled && !m.Alive {
				continue // the id of an earlier store at this address
			}
			r.controlled, r.elected = true, m.BrokerID == info.MasterBrokerID
			r.Mode = replica.Controlled
			r.BrokerID = m.BrokerID
			r.InSync = i < len(info.InSyncReplicas)
			r.Epoch = cmp.Or(r.Epoch, int64(info.MasterEpoch))
		}
	}
	return err
}

// post sends a JSON body, gives the server extra time for its work, and decodes the answer's body.
func (c *Client) post(ctx context.Context, addr string, code int32, body any, work time.Duration, got any) error {
	reply, err := succeeded(c.exchangeHeld(ctx, addr, code, nil, jsonBody(body), work))
	if err != nil {
		return err
	}
	return fastjson.Unmarshal(reply.Body, got)
}

// ReplicaStatus returns a WheelMQ broker's view of its group.
func (c *Client) ReplicaStatus(ctx context.Context, addr string) (status replica.Status, err error) {
	err = c.read(ctx, addr, remoting.GetReplicaStatus, nil, &status)
	return status, err
}

// ChangeRole sends PromoteBroker or DemoteBroker to a WheelMQ broker.
func (c *Client) ChangeRole(ctx context.Context, addr string, code int32, change replica.Change) (status replica.Status, err error) {
	const work, interval = 30 * time.Second, 200 * time.Millisecond
	err = c.post(ctx, addr, code, change, work, &status)
	// After a hand-over, the former master reopens its store, and the slaves reconnect.
	waiting, cancel := context.WithTimeout(ctx, work)
	defer cancel()
	for hasCode(err, remoting.ServiceNotAvailable) && tasks.Pause(waiting, interval) {
		err = c.post(ctx, addr, code, change, work, &status)
	}
	if hasCode(err, remoting.RequestCodeNotSupported) {
		err = remoting.Errorf(remoting.SystemError, "%s is not a WheelMQ broker; for RocketMQ's, use mqadmin electMaster", addr)
	} else if gone, ok := errors.AsType[*UnreachableError](err); ok && errors.Is(gone, context.DeadlineExceeded) {
		err = fmt.Errorf("%w; the role may still change", err)
	}
	if err != nil || (change.Site && change.Force) { // a lost site does not reconnect
		return status, err
	}
	return c.settle(ctx, addr, status), nil
}

// settle gives a group five seconds to reconnect, so that only lasting problems are reported.
func (c *Client) settle(ctx context.Context, addr string, status replica.Status) replica.Status {
	const patience, interval = 5 * time.Second, 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	mayPass := func(p replica.Problem) bool { return p.What != replica.LeftControllers }
	for slices.ContainsFunc(status.Problems, mayPass) && tasks.Pause(ctx, interval) {
		// A demoted broker does not answer while it reopens.
		if later, err := c.ReplicaStatus(ctx, addr); err == nil {
			status = later
		}
	}
	return status
}
