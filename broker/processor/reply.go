package processor

import (
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/sirupsen/logrus"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/stats"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// Reply serves SEND_REPLY_MESSAGE (324) and SEND_REPLY_MESSAGE_V2 (325). It pushes a consumer's reply (326) to the
// client named in REPLY_TO_CLIENT and returns the result to the consumer. With storeReplyMessageEnable it also stores
// the reply in <cluster>_REPLY_TOPIC, whether or not the push succeeds.
type Reply struct {
	Send    *Send // validates the topic and supplies the common reply fields
	Clients *client.Registry
	Stored  func() bool // storeReplyMessageEnable
	Clock   clock.Clock
	Log     logrus.FieldLogger
}

// Routes returns the request codes and their handlers.
func (r *Reply) Routes() []remoting.Route {
	const test = "broker/processor/reply_test.go"
	return []remoting.Route{
		{Code: remoting.SendReplyMessage, Does: remoting.Consumes, Class: remoting.Inline, Handler: r.push, Since: "4.6",
			Test: test},
		{Code: remoting.SendReplyMessageV2, Does: remoting.Consumes, Class: remoting.Inline, Handler: r.push, Since: "4.6",
			Test: test},
	}
}

// errNoReplyBody is for rocketmq-client-go, which leaves the body out.
var errNoReplyBody = &remoting.Error{Code: remoting.MessageIllegal,
	Remark: "the reply is illegal: it has no body, so there is nothing to push to the requester (rocketmq-client-go " +
		"sends its replies without their bodies)"}

// replyState holds a reply message while it is pushed and stored.
type replyState struct {
	reply    *Reply
	pending  *remoting.Pending
	rec      message.Record
	counters *stats.Topic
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
	config, err := r.Send.target(&h, ex.Conn.RemoteAddr())
	if err != nil {
		return err
	}
	st := &replyState{reply: r, counters: r.Send.opts.Stats.TopicCounters([]byte(config.TopicName)), rec: message.Record{
		Topic: config.TopicName, QueueID: h.QueueID, Flag: h.Flag, BornTimestamp: h.BornTimestamp, BornHost: ex.Conn.RemoteAddr(),
		SysFlag: h.SysFlag &^ message.SysFlagTransactionMask, StoreHost: r.Send.opts.StoreHost, ReconsumeTimes: h.ReconsumeTimes,
		Body: slices.Clone(ex.Req.Body), Properties: r.properties(h.Properties),
	}}
	if h.QueueID < 0 {
		st.rec.QueueID = rand.Int32N(max(1, config.WriteQueueNums))
	}
	requester, _ := message.PropertyGet(h.Properties, message.PropertyReplyToClient)
	q := r.question(&h, &st.rec)
	st.pending = ex.Defer()
	st.pending.Reply.Ext.Fields(&r.Send.texts.Load().head)
	st.ask(string(requester), q)
	return nil
}

// properties returns the consumer's properties with the broker's region and trace flag.
func (r *Reply) properties(props []byte) []byte {
	kept := message.PropertyCopyWithout(nil, props, func(name []byte) bool {
		return string(name) == message.PropertyMsgRegion || string(name) == message.PropertyTraceOn
	})
	kept = message.PropertyAppend(kept, message.PropertyMsgRegion, r.Send.opts.Region)
	return message.PropertyAppend(kept, message.PropertyTraceOn, strconv.FormatBool(r.Send.texts.Load().traced))
}

// question builds the push request. It does not alias the frame.
func (r *Reply) question(h *remoting.SendMessageRequest, rec *message.Record) *client.Question {
	now := clock.WallMillis(r.Clock)
	pushed := message.PropertyAppend(slices.Clone(rec.Properties), message.PropertyPushReplyTime, strconv.FormatInt(now, 10))
	req := remoting.PushReplyMessageRequest{
		ProducerGroup: string(h.ProducerGroup), Topic: rec.Topic, DefaultTopic: string(h.DefaultTopic),
		DefaultTopicQueueNums: h.DefaultTopicQueueNums,
		QueueID:               h.QueueID, SysFlag: h.SysFlag, BornTimestamp: h.BornTimestamp, Flag: h.Flag, Properties: string(pushed),
		ReconsumeTimes: h.ReconsumeTimes, UnitMode: h.UnitMode, BornHost: rec.BornHost.String(),
		StoreHost: rec.StoreHost.String(), StoreTimestamp: now,
	}
	q := &client.Question{Code: remoting.PushReplyMessageToClient, Body: rec.Body}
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

// finish stores the reply and responds to the consumer. As in RocketMQ, the code reflects only the push.
func (st *replyState) finish() {
	if !st.reply.Stored() {
		st.answer(store.PutResult{}, "0")
		return
	}
	var done store.Completion
	if st.reply.Send.opts.Waits() {
		done = st
	}
	res, waits, err := st.reply.Send.opts.Appender.Put(&st.rec, appender.FromClient, done)
	if waits {
		return
	}
	st.put(res, err)
}

// PutDone implements store.Completion.
func (st *replyState) PutDone(res store.PutResult) { st.put(res, appender.Refusal(res)) }

func (st *replyState) put(res store.PutResult, err error) {
	if err != nil {
		st.reply.Send.opts.Stats.PutFailed()
		st.reply.Log.WithError(err).WithField("topic", st.rec.Topic).Warn("cannot store a reply message")
		st.answer(store.PutResult{}, "0")
		return
	}
	st.counters.PutOK(1, int64(res.Size))
	st.counters.In(stats.Normal, int64(res.Size))
	st.answer(res, string(message.AppendOffsetID(nil, st.rec.StoreHost, res.CommitLogOffset)))
}

func (st *replyState) answer(res store.PutResult, id string) {
	ext := &st.pending.Reply.Ext
	if st.pending.Reply.Code == remoting.Success || id != "0" {
		ext.String("msgId", id)
		ext.Int("queueId", int64(st.rec.QueueID))
		ext.Int("queueOffset", res.QueueOffset)
	}
	st.pending.Send()
}
