package processor

import (
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/remoting"
)

// notificationPoll is the reader of a notification, which looks at the queues of a pop and takes nothing.
type notificationPoll struct{ *popPoll }

// notification reports whether there is a message to pop, with long polling.
func (p *Pop) notification(ex *remoting.Exchange) error {
	var req remoting.NotificationRequest
	if err := remoting.DecodeHeader(&ex.Req.Ext, &req); err != nil {
		return err
	}
	if req.IsLiteConsumer {
		return p.liteNotification(ex, &req)
	}
	r := p.newPoll(ex, req.QueueID, 1)
	r.kind, r.reader = longpoll.Notification, notificationPoll{r}
	err := r.checkLook(req.Topic, req.ConsumerGroup)
	if err == nil {
		r.filter, err = p.compile(req.ConsumerGroup, req.Topic, req.ExpressionType, req.Expression)
	}
	if err != nil {
		remoting.EncodeHeader(&ex.Reply.Ext, new(remoting.NotificationResponse))
		return err
	}
	r.order, r.attemptID = req.Order, string(req.AttemptID)
	r.setDeadline(req.BornTime, req.PollTime)
	p.opts.Lanes.Reading(r.group.GroupName, r.topic.TopicName)
	r.attempt()
	return nil
}

func (r notificationPoll) read() wait {
	r.admit()
	r.rest = r.available()
	switch {
	case r.rest > 0 && r.gate != nil:
		return forTurn
	case r.rest == 0 && !r.resumed:
		return forMessage
	}
	return forNothing
}

func (r notificationPoll) missed() bool { return r.available() > 0 }

func (r notificationPoll) answer(why ending) {
	if why == rejected {
		r.reply.Fail(r.rejection)
		r.passOn()
	}
	remoting.EncodeHeader(&r.reply.Ext, &remoting.NotificationResponse{HasMsg: r.rest > 0 && r.gate == nil, PollingFull: why == crowded})
	r.finish()
}

// pollingInfo returns the number of held pops.
func (p *Pop) pollingInfo(ex *remoting.Exchange, req *remoting.PollingInfoRequest) error {
	if _, _, err := p.readable(ex.Conn, req.Topic, req.ConsumerGroup, req.QueueID, nil); err != nil {
		remoting.EncodeHeader(&ex.Reply.Ext, new(remoting.PollingInfoResponse))
		return err
	}
	held := p.opts.Polls.HeldPops(string(req.Topic), string(req.ConsumerGroup), max(req.QueueID, longpoll.AnyQueue))
	remoting.EncodeHeader(&ex.Reply.Ext, &remoting.PollingInfoResponse{PollingNum: int32(held)})
	return nil
}
