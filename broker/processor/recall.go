package processor

import (
	"cmp"
	"errors"
	"net/netip"
	"strconv"

	appender "github.com/wheelmq/wheelmq/broker/append"
	"github.com/wheelmq/wheelmq/broker/stats"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/store"
)

// A recall is stored as a timer record with this tag and body.
const (
	recallTag  = "_RECALL_TAG_"
	recallBody = "0"
)

// The remarks are RocketMQ's.
var (
	errRecallForbidden   = &remoting.Error{Code: remoting.NoPermission, Remark: "recall failed, operation is forbidden"}
	errRecallUnavailable = &remoting.Error{Code: remoting.ServiceNotAvailable, Remark: "recall failed, broker service not available"}
	errRecallHandle      = &remoting.Error{Code: remoting.IllegalOperation, Remark: "recall handle is invalid"}
	errRecallTopic       = &remoting.Error{Code: remoting.IllegalOperation, Remark: "recall failed, topic not match"}
	errRecallBroker      = &remoting.Error{Code: remoting.IllegalOperation, Remark: "recall failed, broker service not available"}
	errRecallInstant     = &remoting.Error{Code: remoting.IllegalOperation, Remark: "recall failed, timestamp invalid"}
)

var errNotReplicated = errors.New("the recall is not replicated yet")

// Recall serves RECALL_MESSAGE (370), which cancels a pending timer message. Success means that the cancellation is
// stored as durably as a message, even if it matches nothing.
type Recall struct {
	PrecisionMs int64 // timerPrecisionMs
	Topics      *topic.Table
	Appender    *appender.Appender
	Stats       *stats.Service
	Clock       clock.Clock
	StoreHost   netip.AddrPort

	Broker     string       // brokerName
	Region     string       // regionId
	MaxDelayMs func() int64 // timerMaxDelaySec
	Waits      func() bool  // whether replies wait for the disk or for slaves

	Allowed  func() bool // recallMessageEnable
	Writable func() bool // brokerPermission, unless allowRecallWhenBrokerNotWriteable
}

// Routes returns the request codes and their handlers.
func (r *Recall) Routes() []remoting.Route {
	return []remoting.Route{{
		Code: remoting.RecallMessage, Does: remoting.Settles, Class: remoting.Inline, Handler: r.recall,
		Since: "5.4", Test: "broker/processor/recall_test.go",
	}}
}

func (r *Recall) recall(ex *remoting.Exchange) error {
	ex.Reply.Ext.String("MSG_REGION", r.Region)
	if !r.Allowed() {
		return errRecallForbidden
	}
	if !r.Writable() {
		return errRecallUnavailable
	}
	var req remoting.RecallMessageRequest
	if err := remoting.DecodeHeader(&ex.Req.Ext, &req); err != nil {
		return err
	}
	handle, err := r.handle(&req)
	if err != nil {
		return err
	}
	rec := r.cancel(&req, &handle)
	rec.BornHost = ex.Conn.RemoteAddr()
	if r.Waits() {
		r.putWaiting(ex, rec, handle.UniqKey)
		return nil
	}
	res, _, err := r.Appender.Put(rec, appender.FromClient, nil)
	if err != nil {
		return err
	}
	r.reply(&ex.Reply, res, handle.UniqKey)
	return nil
}

// handle parses and validates the request's handle, in the order of RocketMQ's checks.
func (r *Recall) handle(req *remoting.RecallMessageRequest) (message.RecallHandle, error) {
	if r.Topics.Get([]byte(req.Topic)) == nil {
		return message.RecallHandle{}, remoting.Errorf(remoting.TopicNotExist, "recall failed, the topic[%s] not exist", req.Topic)
	}
	handle, ok := message.ParseRecallHandle(req.RecallHandle)
	if !ok {
		return handle, errRecallHandle
	}
	if handle.Topic != req.Topic {
		return handle, errRecallTopic
	}
	if handle.Broker != r.Broker {
		return handle, errRecallBroker
	}
	if left := handle.DeliverMs - r.now(&handle); left <= 0 || left >= r.MaxDelayMs() {
		return handle, errRecallInstant
	}
	if topic.Rule([]byte(req.Topic)).NoSend {
		return handle, refuseClosed(req.Topic)
	}
	return handle, cmp.Or(checkValue("ID", handle.UniqKey), checkValue("producer group", req.ProducerGroup))
}

// now returns the present on the clock of a handle's message.
func (r *Recall) now(handle *message.RecallHandle) int64 {
	switch handle.Clock(r.PrecisionMs) {
	case message.RecallWallClock:
		return clock.WallMillis(r.Clock)
	case message.RecallMessageClock:
		return r.Clock.NowMillis()
	}
	return clock.LatestBefore(r.Clock, handle.DeliverMs)
}

// cancel builds the cancellation record, which is due in the same second as its target.
func (r *Recall) cancel(req *remoting.RecallMessageRequest, handle *message.RecallHandle) *message.Record {
	props := message.PropertyAppend(nil, message.PropertyTags, recallTag)
	props = message.PropertyAppend(props, message.PropertyUniqKey, handle.UniqKey)
	props = message.PropertyAppend(props, message.PropertyTimerDelUniqKey, handle.UniqKey)
	props = message.PropertyAppend(props, message.PropertyTimerDeliverMs, strconv.FormatInt(handle.DeliverMs, 10))
	if req.ProducerGroup != "" {
		props = message.PropertyAppend(props, message.PropertyProducerGroup, req.ProducerGroup)
	}
	return &message.Record{
		Topic: handle.Topic, BornTimestamp: clock.WallMillis(r.Clock), StoreHost: r.StoreHost,
		Body: []byte(recallBody), Properties: props,
	}
}

func (r *Recall) reply(reply *remoting.Reply, res store.PutResult, uniqKey string) {
	reply.Ext.String("msgId", uniqKey)
	timers := r.Stats.TopicCounters([]byte(message.TopicTimer))
	timers.PutOK(1, int64(res.Size))
	timers.In(stats.Delay, int64(res.Size))
}

// putWaiting answers when the recall is durable. The completion may run before Put returns, so the
// reply is deferred first.
func (r *Recall) putWaiting(ex *remoting.Exchange, rec *message.Record, uniqKey string) {
	done := &recallDone{recall: r, pending: ex.Defer(), uniqKey: uniqKey}
	done.pending.Reply.Ext.String("MSG_REGION", r.Region)
	res, pending, err := r.Appender.Put(rec, appender.FromClient, done)
	if pending {
		return
	}
	done.answer(res, err)
}

// recallDone waits for a recall to be durable.
type recallDone struct {
	recall  *Recall
	pending *remoting.Pending
	uniqKey string
}

// PutDone implements store.Completion.
func (d *recallDone) PutDone(res store.PutResult) { d.answer(res, appender.Refusal(res)) }

func (d *recallDone) answer(res store.PutResult, err error) {
	if res.Status == store.FlushSlaveTimeout || res.Status == store.SlaveNotAvailable {
		err = appender.Unconfirmed(errNotReplicated)
	}
	if err != nil {
		d.pending.Reply.Fail(err)
	} else {
		d.recall.reply(&d.pending.Reply, res, d.uniqKey)
	}
	d.pending.Send()
}
