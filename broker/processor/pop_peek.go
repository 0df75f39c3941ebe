package processor

import (
	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/remoting"
)

// peek returns the next messages without popping them. Retries are returned as stored. It may wait for the disk.
func (p *Pop) peek(ex *remoting.Exchange) error {
	var req remoting.PeekMessageRequest
	if err := remoting.DecodeHeader(&ex.Req.Ext, &req); err != nil {
		return err
	}
	target, err := p.checkPeek(ex, &req)
	if err != nil {
		remoting.EncodeHeader(&ex.Reply.Ext, new(remoting.PopMessageResponse))
		return err
	}
	denial := denialIn(target.topic.TopicName, p.opts.Rights, ex)
	b, got, rest := newBatch(), pulled{}, int64(0)
	p.eachSource(&target, func(at *popSource) bool {
		got.min, got.max = at.queue.Min(), at.queue.Max()
		from := min(p.nextOffset(at), got.max)
		rest += got.max - from
		if got.msgs < target.maxNums && from < got.max {
			p.records.collect(at.queue, &want{
				topic: at.key.Topic, queueID: at.key.QueueID, offset: from, maxNums: target.maxNums, filter: filter.All,
				owner: target.owner(at.key.Topic), loaded: got.max, how: decide.Peek, group: at.key.Group, denial: denial,
			}, b, &got, &ex.Reply)
		}
		return got.fault == nil
	})
	if got.fault != nil && got.msgs == 0 {
		b.free()
		return got.fault
	}
	ex.Reply.Code, ex.Reply.Remark = remoting.PullNotFound, "NO_MESSAGE_IN_QUEUE"
	if got.msgs > 0 {
		ex.Reply.Code = remoting.Success
		ex.Reply.Remark = "FOUND"
		ex.Reply.Release = b.release
	} else {
		b.free()
	}
	head := remoting.PopMessageResponse{RestNum: rest}
	remoting.EncodeHeader(&ex.Reply.Ext, &head)
	return nil
}

func (p *Pop) checkPeek(ex *remoting.Exchange, req *remoting.PeekMessageRequest) (t popTarget, err error) {
	if p.opts.Readable != nil && !p.opts.Readable() {
		return t, remoting.Errorf(remoting.NoPermission, "the broker[%s] peeking message is forbidden", p.opts.BrokerIP)
	}
	t.topic, t.group, err = p.readable(ex, req.Topic, req.ConsumerGroup, req.QueueID)
	t.queueID, t.maxNums = max(req.QueueID, longpoll.AnyQueue), min(max(req.MaxMsgNums, 0), maxPop)
	return t, err
}
