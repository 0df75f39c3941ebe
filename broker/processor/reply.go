package processor

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// Reply serves SEND_REPLY_MESSAGE (324) and SEND_REPLY_MESSAGE_V2 (325). It pushes a consumer's reply (326) to the
// client named in REPLY_TO_CLIENT and returns the result to the consumer. With storeReplyMessageEnable it also stores
// the reply in its topic as a send does, whether or not the push succeeds.
type Reply struct {
	Send    *Send // admits and stores the reply
	Clients *client.Registry
	Stored  func() bool // storeReplyMessageEnable
	Clock   clock.Clock
	Log     logrus.FieldLogger
	// ViaSlave, if set, returns a connection that leads to a requester whose request a slave has forwarded, or nil.
	ViaSlave func(clientID string) remoting.Conn
}

// Routes returns the request codes and their handlers.
func (r *Reply) Routes() []remoting.Route {
	const test = "broker/processor/reply_test.go"
	return []remoting.Route{
		{Code: remoting.SendReplyMessage, Does: remoting.Sends, Class: remoting.Inline, Handler: r.push, Since: "4.6",
			Test: test},
		{Code: remoting.SendReplyMessageV2, Does: remoting.Sends, Class: remoting.Inline, Handler: r.push, Since: "4.6",
			Test: test},
	}
}

// errNoReplyBody is for rocketmq-client-go, which leaves the body out.
var errNoReplyBody = &remoting.Error{Code: remoting.MessageIllegal,
	Remark: "the reply is illegal: it has no body, so there is nothing to push to the requester (rocketmq-client-go " +
		"sends its replies without their bodies)"}

// replyState holds the answer to a reply message while that is pushed and stored.
type replyState struct {
	reply   *Reply
	pending *remoting.Pending
	topic   string
	queueID int32
	stored  *remoting.Command // the answer of the send; nil if replies are not stored
	steps   atomic.Int32      // how many of the two steps, the push and the send, still run
}

func (r *Reply) push(ex *remoting.Exchange) error {
	ex.Reply.Ext.Fields(&r.Send.texts.Load().head)
	var h remoting.SendMessageRequest
	if err := h.Decode(&ex.Req.Ext); err != nil {
		return err
	}
	if len(ex.Req.Body) == 0 {
		return errNoReplyBody
	}
	config, err := r.Send.target(ex, &h)
	if err != nil {
		return err
	}
	h.Batch = false
	if s := r.Send; s.opts.Quota != nil {
		if err := s.charge(ex, &h, config, s.opts.Quota.Of(config)); err != nil {
			return err
		}
	}
	requester, _ := message.PropertyGet(h.Properties, message.PropertyReplyToClient)
	q := r.question(ex, &h)
	if h.QueueID < 0 {
		h.QueueID = rand.Int32N(max(1, config.WriteQueueNums))
	}
	st := &replyState{reply: r, pending: ex.Defer(), topic: config.TopicName, queueID: h.QueueID}
	st.pending.Reply.Ext.Fields(&r.Send.texts.Load().head)
	st.steps.Store(1)
	if r.Stored() {
		st.steps.Add(1)
		st.store(ex, h)
	}
	st.ask(string(requester), q)
	return nil
}

// properties returns the consumer's properties with the broker's region and trace flag.
func (r *Reply) properties(props []byte) []byte {
	kept := message.PropertyRemove(nil, props, message.PropertyMsgRegion, message.PropertyTraceOn)
	kept = message.PropertyAppend(kept, message.PropertyMsgRegion, r.Send.opts.Region)
	return message.PropertyAppend(kept, message.PropertyTraceOn, strconv.FormatBool(r.Send.texts.Load().traced))
}

// question builds the push request. It does not alias the frame.
func (r *Reply) question(ex *remoting.Exchange, h *remoting.SendMessageRequest) *client.Question {
	now := clock.WallMillis(r.Clock)
	pushed := message.PropertyAppend(r.properties(h.Properties), message.PropertyPushReplyTime, strconv.FormatInt(now, 10))
	req := remoting.PushReplyMessageRequest{
		ProducerGroup: string(h.ProducerGroup), Topic: string(h.Topic), DefaultTopic: string(h.DefaultTopic),
		DefaultTopicQueueNums: h.DefaultTopicQueueNums,
		QueueID:               h.QueueID, SysFlag: h.SysFlag, BornTimestamp: h.BornTimestamp, Flag: h.Flag, Properties: string(pushed),
		ReconsumeTimes: h.ReconsumeTimes, UnitMode: h.UnitMode, BornHost: ex.Conn.RemoteAddr().String(),
		StoreHost: r.Send.opts.StoreHost.String(), StoreTimestamp: now,
	}
	q := &client.Question{Code: remoting.PushReplyMessageToClient, Body: slices.Clone(ex.Req.Body)}
	remoting.EncodeHeader(&q.Ext, &req)
	return q
}

// ask pushes the reply to the requester. The remarks are RocketMQ's.
func (st *replyState) ask(requester string, q *client.Question) {
	if requester == "" {
		st.refuse("reply message properties[" + message.PropertyReplyToClient + "] is null")
		return
	}
	conn := st.reply.Clients.ProducerConn(requester)
	if conn == nil {
		conn = st.reply.Clients.RequesterConn(requester)
		if conn != nil && !st.reply.Send.opts.Differences.Use(difference.ReplyBeforeHeartbeat) {
			conn = nil
		}
	}
	if conn == nil && st.reply.ViaSlave != nil {
		conn = st.reply.ViaSlave(requester)
	}
	if conn == nil {
		st.refuse("push reply message fail, channel of <" + requester + "> not found.")
		return
	}
	done := func(answer *remoting.Command, err error) {
		if err == nil && answer.Code != remoting.Success {
			err = &remoting.Error{Code: answer.Code, Remark: answer.Remark}
		}
		st.onResponse(requester, err)
	}
	if err := st.reply.Clients.Ask(conn, q, done); err != nil {
		st.onResponse(requester, err)
	}
}

// onResponse handles the requester's response.
func (st *replyState) onResponse(requester string, err error) {
	if err != nil {
		st.refuse("push reply message to " + requester + " fail: " + err.Error())
		return
	}
	st.finish()
}

func (st *replyState) refuse(remark string) {
	st.pending.Reply.Code, st.pending.Reply.Remark = remoting.SystemError, remark
	st.finish()
}

// finish ends a step, and after the last one responds to the consumer. As in RocketMQ, a pushed reply is a success.
func (st *replyState) finish() {
	if st.steps.Add(-1) > 0 {
		return
	}
	defer st.pending.Send()
	answer := &st.pending.Reply
	if st.stored != nil {
		if _, ok := st.stored.Ext.Get("msgId"); ok {
			for _, name := range [...]string{"msgId", "queueId", "queueOffset", remoting.FieldDuplicates} {
				if value, has := st.stored.Ext.Get(name); has {
					answer.Ext.Bytes(name, value)
				}
			}
			return
		}
		refusal := &remoting.Error{Code: st.stored.Code, Remark: st.stored.Remark}
		st.reply.Log.WithError(refusal).WithField("topic", st.topic).Warn("cannot store a reply message")
		if answer.Code != remoting.Success && refusal.Code == remoting.MessageIllegal {
			answer.Fail(refusal)
		}
	}
	if answer.Code == remoting.Success {
		answer.Ext.String("msgId", "0")
		answer.Ext.Int("queueId", int64(st.queueID))
		answer.Ext.Int("queueOffset", 0)
	}
}
