package controller

import (
	"time"

	"github.com/wheelmq/wheelmq/controller/client"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/failover/election"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// Routes returns the request codes and their handlers. Raft has the Query workers to itself, because the Admin workers
// wait for it.
func (c *Controller) Routes() []remoting.Route {
	const golden, admin = "controller/golden_test.go", "controller/admin_test.go"
	const recovery = "controller/recover_test.go"
	routes := []remoting.Route{
		{Code: remoting.BrokerHeartbeat, Handler: rpc.Handler(c.heartbeat), Since: "5.0", Test: golden},
		{Code: remoting.ControllerApply, Handler: rpc.Handler(c.apply), Since: ownRequest, Test: recovery},
		{Code: remoting.ControllerGetMetadataInfo, Handler: c.metadata, Since: "5.0", Test: golden},
		{Code: remoting.GetControllerConfig, Handler: c.getConfig, Since: "5.0", Test: admin},
		{Code: remoting.UpdateControllerConfig, Handler: c.updateConfig, Since: "5.0", Test: admin, Status: remoting.Partial,
			Note: "changes enableElectUncleanMaster and notifyBrokerRoleChanged until the next start"},
		{Code: remoting.ControllerRaft, Class: remoting.Query, Since: ownRequest, Test: "controller/consensus/node_test.go",
			Handler: func(ex *remoting.Exchange) error { return c.node().Serve(ex) }},
	}
	for _, r := range []remoting.Route{
		{Code: remoting.ControllerGetNextBrokerID, Handler: rpc.Handler(c.nextID), Since: "5.1", Test: golden},
		{Code: remoting.ControllerApplyBrokerID, Handler: rpc.Handler(c.applyID), Since: "5.1", Test: golden},
		{Code: remoting.ControllerRegisterBroker, Handler: rpc.Handler(c.register), Since: "5.0", Test: golden},
		{Code: remoting.ControllerElectMaster, Handler: rpc.Handler(c.electMaster), Since: "5.0", Test: golden},
		{Code: remoting.ControllerGetReplicaInfo, Handler: rpc.Handler(c.replicaInfo), Since: "5.0", Test: golden},
		{Code: remoting.ControllerAlterSyncStateSet, Handler: rpc.Handler(c.alter), Since: "5.0", Test: golden},
		{Code: remoting.ControllerGetSyncStateData, Handler: c.syncStateData, Since: "5.0", Test: golden},
		{Code: remoting.CleanBrokerData, Handler: rpc.Handler(c.clean), Since: "5.0", Test: admin},
		{Code: remoting.ControllerImportGroup, Handler: rpc.Handler(c.importGroup), Since: ownRequest, Test: admin},
		{Code: remoting.ControllerRecover, Handler: c.serveRecover, Since: ownRequest, Test: recovery},
		{Code: remoting.ControllerChangePeer, Handler: rpc.Handler(c.changePeer), Since: ownRequest, Test: admin},
	} {
		r.Class = remoting.Admin
		routes = append(routes, r)
	}
	return routes
}

const ownRequest = "WheelMQ only"

func decodeBody(ex *remoting.Exchange, v any) error {
	if err := fastjson.Unmarshal(ex.Req.Body, v); err != nil {
		return remoting.Errorf(remoting.ControllerInvalidRequest, "the body: %v", err)
	}
	return nil
}

// fill adds a header and a JSON body, either of which may be nil.
func fill(reply *remoting.Reply, header remoting.Header, body any) (err error) {
	if header != nil {
		remoting.EncodeHeader(&reply.Ext, header)
	}
	if body != nil {
		reply.Body, err = fastjson.Marshal(body)
	}
	return err
}

// heartbeat runs on the event loop, so it precedes later requests and the close of its connection.
func (c *Controller) heartbeat(ex *remoting.Exchange, h *remoting.ControllerHeartbeatRequest) error {
	// After a loss of the controllers' state, an empty broker can have the id of one that still runs.
	if !c.table.holds(&h.BrokerIdentity) {
		return c.apply(ex, h)
	}
	c.liveness.Beat(*h, ex.Conn.ID(), time.Now())
	return nil
}

func (c *Controller) apply(_ *remoting.Exchange, h *remoting.ControllerHeartbeatRequest) error {
	c.liveness.Apply(*h, time.Now())
	return nil
}

func (c *Controller) nextID(ex *remoting.Exchange, req *remoting.BrokerGroup) error {
	g, err := c.read(req.BrokerName)
	if err != nil {
		return err
	}
	return fill(&ex.Reply, &remoting.NextBrokerIDResponse{BrokerGroup: *req, NextBrokerID: g.LastID + 1}, nil)
}

func (c *Controller) read(name string) (*election.Group, error) {
	return c.decide(name, func(*election.Group, election.View) error { return nil })
}

func (c *Controller) applyID(ex *remoting.Exchange, req *remoting.ApplyBrokerIDRequest) error {
	remoting.EncodeHeader(&ex.Reply.Ext, &req.BrokerGroup)
	_, err := c.decide(req.BrokerName, func(g *election.Group, _ election.View) error { return g.ApplyID(req) })
	return err
}

func (c *Controller) register(ex *remoting.Exchange, req *remoting.RegisterReplicaRequest) error {
	var master remoting.MasterInfo
	g, err := c.decide(req.BrokerName, func(g *election.Group, v election.View) error {
		err := g.Register(req)
		if v.Leased(g.Master) {
			master = g.MasterInfo()
		}
		return err
	})
	if err != nil {
		return err
	}
	remoting.EncodeHeader(&ex.Reply.Ext, &req.BrokerGroup)
	return fill(&ex.Reply, &master, g.SyncStateSet())
}

func (c *Controller) electMaster(ex *remoting.Exchange, req *remoting.ElectMasterRequest) error {
	g, err := c.elect(req)
	if err != nil {
		ex.Reply.Fail(err)
		if ex.Reply.Code != remoting.ControllerMasterStillExist {
			return err
		}
	}
	members := &remoting.BrokerMemberGroup{BrokerAddrs: map[int64]string{}, BrokerName: g.Name, Cluster: g.Cluster}
	for id, m := range g.Members {
		members.BrokerAddrs[id] = m.Address
	}
	return fill(&ex.Reply, new(g.MasterInfo()), remoting.ElectMasterBody{BrokerMemberGroup: members, SyncStateSet: g.InSync})
}

func (c *Controller) replicaInfo(ex *remoting.Exchange, req *remoting.BrokerGroup) error {
	g, err := c.read(req.BrokerName)
	if err != nil {
		return err
	}
	if !g.Exists() {
		return g.Unknown(remoting.ControllerBrokerMetadataNotExist)
	}
	if g.Master != election.NoMaster {
		ex.Reply.Ext.Int("masterBrokerId", g.Master)
		ex.Reply.Ext.String("masterAddress", g.Members[g.Master].Address)
	}
	ex.Reply.Ext.Int("masterEpoch", int64(g.MasterEpoch)) // Java needs it even if it is 0
	if g.UncleanEpoch > 0 {
		ex.Reply.Ext.Int(client.UncleanEpochField, int64(g.UncleanEpoch))
	}
	return fill(&ex.Reply, nil, g.SyncStateSet())
}

func (c *Controller) alter(ex *remoting.Exchange, req *remoting.AlterSyncStateSetRequest) error {
	var proposed remoting.SyncStateSet
	if err := decodeBody(ex, &proposed); err != nil {
		return err
	}
	g, err := c.decide(req.BrokerName, func(g *election.Group, v election.View) error { return g.Alter(req, proposed, v) })
	if err != nil {
		return err
	}
	ex.Reply.Ext.Int("newSyncStateSetEpoch", int64(g.InSyncEpoch))
	return fill(&ex.Reply, nil, g.SyncStateSet())
}
