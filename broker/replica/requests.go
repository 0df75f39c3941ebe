package replica

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net"
	"strings"

	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/remoting"
)

// Routes returns the requests about the broker's role.
func (m *Member) Routes() []remoting.Route {
	const own = "WheelMQ"
	routes := []remoting.Route{
		{Code: remoting.NotifyMinBrokerIDChange, Does: remoting.ChangesOwn, Handler: m.notified, Since: "5.0",
			Status: remoting.Partial,
			Note:   "a slave looks for its master at once, but never acts as one"},
		{Code: remoting.ExchangeBrokerHAInfo, Does: remoting.ChangesOwn, Class: remoting.Admin, Handler: rpc.Handler(m.exchangeHAInfo),
			Since: "5.0"},
		{Code: remoting.GetBrokerHAStatus, Does: remoting.Reads, Class: remoting.Query, Handler: m.haStatus, Since: "5.0"},
		{Code: remoting.GetBrokerEpochCache, Does: remoting.Reads, Class: remoting.Query, Handler: m.epochCache, Since: "5.0"},
		{Code: remoting.NotifyBrokerRoleChanged, Does: remoting.ChangesOwn, Handler: m.notified, Since: "5.0"},
		{Code: remoting.GetReplicaStatus, Does: remoting.Reads, Class: remoting.Query, Handler: m.status, Since: own},
		{Code: remoting.PromoteBroker, Does: remoting.ChangesOwn, Class: remoting.Admin, Handler: withBody(m.ctx, m.Promote),
			Since: own},
		{Code: remoting.DemoteBroker, Does: remoting.ChangesOwn, Class: remoting.Admin, Handler: withBody(m.ctx, m.Demote),
			Since: own},
		{Code: remoting.CatchUpReplica, Does: remoting.ChangesOwn, Class: remoting.Query, Handler: withBody(m.ctx, m.catchUp),
			Since: own},
	}
	for i := range routes {
		routes[i].Test = "internal/app/node/replication_test.go"
	}
	return routes
}

func (m *Member) notified(*remoting.Exchange) error {
	m.policy().hint("")
	return nil
}

func (m *Member) status(ex *remoting.Exchange) error { return answer(ex, m.Status()) }

// withBody returns the handler of a request with an optional JSON body.
func withBody[T any](ctx context.Context, do func(context.Context, T) (Status, error)) remoting.Handler {
	return func(ex *remoting.Exchange) error {
		var request T
		if body := bytes.TrimSpace(ex.Req.Body); len(body) > 0 {
			if err := json.Unmarshal(body, &request); err != nil {
				return remoting.Errorf(remoting.InvalidParameter, "the request's body: %v", err)
			}
		}
		status, err := do(ctx, request)
		if _, passes := errors.AsType[notYetError](err); passes {
			return remoting.Errorf(remoting.ServiceNotAvailable, "%v", err)
		} else if err != nil {
			return remoting.Errorf(remoting.SystemError, "%v", err)
		}
		return answer(ex, status)
	}
}

func answer(ex *remoting.Exchange, body any) (err error) {
	ex.Reply.Body, err = json.Marshal(body)
	return err
}

// exchangeHAInfo takes a new master's address, or tells this master's.
func (m *Member) exchangeHAInfo(ex *remoting.Exchange, info *remoting.ExchangeHAInfo) error {
	ex.Reply.Ext.Open()
	v := m.view()
	if info.MasterHAAddress != "" || v.role != Master || v.broker == nil {
		m.policy().hint(strings.Clone(info.MasterAddress))
		return nil
	}
	if slave, ok := ex.Req.Ext.Get(slaveAddressField); ok {
		haAddr, _ := ex.Req.Ext.Get(slaveHAAddressField)
		m.opts.Detours.Add(string(slave), string(haAddr))
		m.policy().hint(string(slave))
	}
	if err := m.admitSlave(); err != nil {
		return remoting.Errorf(remoting.SystemError, "%v", err)
	}
	reached := m.opts.Address
	if c := m.opts.Config; c.BrokerIP1 == "" && c.Advertise == "" {
		_, port, _ := net.SplitHostPort(reached) // the configuration is checked
		reached = net.JoinHostPort(ex.Conn.LocalAddr().Addr().Unmap().String(), port)
	}
	remoting.EncodeHeader(&ex.Reply.Ext, &remoting.ExchangeHAInfo{
		MasterHAAddress: m.haAddress(reached), MasterAddress: reached,
		MasterFlushOffset: v.broker.Store().FlushedOffset(),
	})
	return nil
}

// The body of GET_BROKER_HA_STATUS.
type (
	haRuntimeInfo struct {
		Client          haClientInfo       `json:"haClientRuntimeInfo"`
		Connections     []haConnectionInfo `json:"haConnectionInfo"`
		InSyncSlaveNums int                `json:"inSyncSlaveNums"`
		Master          bool               `json:"master"`
		MaxOffset       int64              `json:"masterCommitLogMaxOffset"`
	}
	haClientInfo struct {
		LastReadTimestamp  int64  `json:"lastReadTimestamp"`
		LastWriteTimestamp int64  `json:"lastWriteTimestamp"`
		MasterAddr         string `json:"masterAddr,omitempty"`
		MasterFlushOffset  int64  `json:"masterFlushOffset"`
		MaxOffset          int64  `json:"maxOffset"`
		BytesPerSecond     int64  `json:"transferredByteInSecond"`
	}
	haConnectionInfo struct {
		Addr              string `json:"addr"`
		Diff              int64  `json:"diff"`
		InSync            bool   `json:"inSync"`
		SlaveAckOffset    int64  `json:"slaveAckOffset"`
		TransferFromWhere int64  `json:"transferFromWhere"`
		BytesPerSecond    int64  `json:"transferredByteInSecond"`
	}
)

func (m *Member) haStatus(ex *remoting.Exchange) error {
	v := m.view()
	info := haRuntimeInfo{Master: v.role == Master, Connections: []haConnectionInfo{}}
	if link := v.follower.status(); info.Master {
		info.MaxOffset = v.logEnd()
	} else {
		info.Client = haClientInfo{
			LastReadTimestamp: link.LastReadMs, LastWriteTimestamp: link.LastWriteMs, MasterAddr: link.MasterAddr,
			MaxOffset: v.logEnd(), BytesPerSecond: link.BytesPerSecond,
		}
	}
	if v.server != nil {
		for _, r := range v.server.Status().Replicas {
			info.Connections = append(info.Connections,
				haConnectionInfo{r.Addr, r.LagBytes, r.InSync, r.Acked, r.Sent, r.BytesPerSecond})
			if r.InSync {
				info.InSyncSlaveNums++
			}
		}
	}
	return answer(ex, info)
}

func (m *Member) epochCache(ex *remoting.Exchange) error {
	v, c := m.view(), m.opts.Config
	if v.epochs == nil {
		return &remoting.Error{Code: remoting.SystemError, Remark: "this request only for controllerMode "}
	}
	cache := remoting.EpochCache{
		ClusterName: c.BrokerClusterName, BrokerName: c.BrokerName, BrokerID: m.Registration().BrokerID,
		MaxOffset: v.logEnd(), EpochList: []remoting.EpochEntry{},
	}
	for _, e := range v.epochs.List() {
		cache.EpochList = append(cache.EpochList,
			remoting.EpochEntry{Epoch: e.Epoch, StartOffset: e.StartOffset, EndOffset: e.EndOffset})
	}
	return answer(ex, cache)
}

// Reported returns c with the current brokerId and brokerRole, by which tools tell a master from a slave.
func (m *Member) Reported(c *config.Config) *config.Config {
	reported := *c
	reported.BrokerID = m.Registration().BrokerID
	switch _, slave := m.Master(); {
	case slave:
		reported.BrokerRole = "SLAVE"
	case m.view().mode == Controlled || m.plainSettings(c).InSyncReplicas > 1:
		reported.BrokerRole = "SYNC_MASTER"
	case c.BrokerRole == "SLAVE":
		reported.BrokerRole = "ASYNC_MASTER"
	}
	return &reported
}
