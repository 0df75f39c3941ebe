package processor

import (
	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/remoting"
)

// peek returns the next messages without popping them. Retries are returned as stored. A peek may wait for the disk.
func (p *Pop) peek(ex *remoting.Exchange, req *remoting.PeekMessageRequest) error {
	r := p.newPoll(ex, req.QueueID, min(req.MaxMsgNums, maxPop))
	defer r.finish()
	if err := r.checkLook(req.Topic, req.ConsumerGroup); err != nil {
		remoting.EncodeHeader(&ex.Reply.Ext, new(remoting.PopMessageResponse))
		return err
	}
	r.how, r.filter = decide.Peek, filter.All
	r.denial = denialIn(r.topic.TopicName, p.opts.Rights, ex)
	r.eachSource(func(at *popSource) bool {
		r.got.max = at.queue.Max()
		from := min(p.nextOffset(at), r.got.max)
		r.rest += r.got.max - from
		if r.got.msgs < r.maxNums && from < r.got.max {
			r.collect(at.queue, &want{
				topic: at.key.Topic, queueID: at.key.QueueID, offset: from, maxNums: r.maxNums, owner: r.owner(at.key.Topic), loaded: r.got.max,
			})
		}
		return r.got.fault == nil
	})
	r.endBatch()
	switch {
	case r.got.msgs > 0:
		ex.Reply.Code, ex.Reply.Remark = remoting.Success, "FOUND"
	case r.got.fault != nil:
		return r.got.fault
	default:
		ex.Reply.Code, ex.Reply.Remark = remoting.PullNotFound, "NO_MESSAGE_IN_QUEUE"
	}
	remoting.EncodeHeader(&ex.Reply.Ext, &remoting.PopMessageResponse{RestNum: r.rest})
	return nil
}

// checkLook validates a peek or a notification.
func (r *popPoll) checkLook(topicName, groupName []byte) (err error) {
	if r.p.opts.Readable != nil && !r.p.opts.Readable() {
		return remoting.Errorf(remoting.NoPermission, "the broker[%s] peeking message is forbidden", r.p.opts.BrokerIP)
	}
	creator := r.ex
	if r.ex.Req.Code == remoting.PeekMessage {
		creator = nil
	}
	r.topic, r.group, err = r.p.readable(r.conn, topicName, groupName, r.queueID, creator)
	return err
}
