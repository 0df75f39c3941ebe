package processor

import (
	"context"
	"errors"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// relayedSince is the version from which clients know 307 and 309 (V3_1_8_SNAPSHOT).
const relayedSince = 62

// Relay forwards a tool's request to a client: GET_CONSUMER_RUNNING_INFO (307) and CONSUME_MESSAGE_DIRECTLY (309). It
// returns the client's reply unchanged and does not block a worker.
type Relay struct {
	BrokerName string
	Clients    *client.Registry
	Topics     topicReader
	Groups     groupReader
	Store      recordReader
	Log        logrus.FieldLogger
	Rights     Rights // may be nil
}

// Routes returns the request codes and their handlers.
func (r *Relay) Routes() []remoting.Route {
	const test = "broker/processor/relay_test.go"
	return []remoting.Route{
		{Code: remoting.GetConsumerRunningInfo, Does: remoting.Reads, Class: remoting.Admin, Handler: rpc.Handler(r.runningInfo),
			Since: "3.0", Test: test},
		{Code: remoting.ConsumeMessageDirectly, Does: remoting.ChangesOwn, Class: remoting.Admin, Handler: rpc.Handler(r.consume),
			Since: "3.0", Test: test},
		{Code: remoting.InvokeBrokerToGetConsumerStatus, Does: remoting.Reads, Class: remoting.Admin, Handler: rpc.Handler(r.status),
			Since: "3.0", Test: test},
	}
}

func (r *Relay) runningInfo(ex *remoting.Exchange, req *remoting.GetConsumerRunningInfoRequest) error {
	q := client.Question{Code: remoting.GetConsumerRunningInfo}
	q.Ext.Copy(&ex.Req.Ext)
	return r.ask(ex, req.ConsumerGroup, req.ClientID, &q)
}

// consume makes a client consume one message immediately.
func (r *Relay) consume(ex *remoting.Exchange, req *remoting.ConsumeMessageDirectlyRequest) error {
	_, at, err := message.ParseOffsetID(req.MsgID)
	if err != nil {
		return remoting.Errorf(remoting.SystemError, "%q is not an offset message id: %v", req.MsgID, err)
	}
	q := client.Question{Code: remoting.ConsumeMessageDirectly}
	q.Ext.Copy(&ex.Req.Ext, "brokerName", "topicSysFlag", "groupSysFlag")
	q.Ext.String("brokerName", r.BrokerName)
	if config := r.Topics.Get([]byte(req.Topic)); config != nil {
		q.Ext.Int("topicSysFlag", int64(config.TopicSysFlag))
	}
	if config := r.Groups.Lookup([]byte(req.ConsumerGroup)); config != nil {
		q.Ext.Int("groupSysFlag", int64(config.GroupSysFlag))
	}
	record, err := r.Store.Record(at, 0)
	if err != nil {
		return remoting.Errorf(remoting.SystemError, noRecordAt, at)
	}
	defer record.Release()
	if denialOf(r.Rights, ex).hidesRecord(record.Bytes) {
		return errDenied
	}
	q.Body = slices.Clone(record.Bytes)
	return r.ask(ex, req.ConsumerGroup, req.ClientID, &q)
}

// ask forwards a request to one client and defers the reply.
func (r *Relay) ask(ex *remoting.Exchange, group, clientID string, q *client.Question) error {
	m, ok := r.member(group, clientID)
	if !ok {
		return remoting.Errorf(remoting.SystemError, "The Consumer <%s> <%s> not online", group, clientID)
	}
	if m.Version < relayedSince {
		return remoting.Errorf(remoting.SystemError,
			"The Consumer <%s> Version <%d> too low to finish, please upgrade it to V3_1_8_SNAPSHOT",
			clientID, m.Version)
	}
	pending := ex.Defer()
	answer := func(cmd *remoting.Command, err error) {
		copyReply(&pending.Reply, cmd, err, group, clientID)
		pending.Send()
	}
	if err := r.Clients.Ask(m.Conn, q, answer); err != nil {
		answer(nil, err)
	}
	return nil
}

// copyReply fills reply from a client's response or from the error.
func copyReply(reply *remoting.Reply, cmd *remoting.Command, err error, group, clientID string) {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		reply.Code = remoting.ConsumeMsgTimeout
	case errors.Is(err, client.ErrManyCalls):
		reply.Code = remoting.SystemBusy
	case err != nil:
		reply.Code = remoting.SystemError
	default:
		reply.CopyFrom(cmd)
		return
	}
	reply.Remark = "invoke consumer <" + group + "> <" + clientID + "> failed: " + err.Error()
}

func (r *Relay) member(group, clientID string) (client.Member, bool) {
	if online := r.Clients.Group([]byte(group)); online != nil {
		for _, m := range online.Members {
			if m.ClientID == clientID {
				return m, true
			}
		}
	}
	return client.Member{}, false
}
