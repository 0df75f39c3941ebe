package processor

import (
	"github.com/wheelmq/wheelmq/broker/staleoffsets"
	"github.com/wheelmq/wheelmq/remoting"
)

var errRejoining = &remoting.Error{Code: remoting.ServiceNotAvailable, Remark: "a test has replaced the store; the consumer must rebalance"}

// admitAfterRewind makes a consumer that has offsets of a replaced store rejoin its group.
func (p *Pull) admitAfterRewind(conn remoting.Conn, req *remoting.PullMessageRequest) staleoffsets.Verdict {
	group := string(req.ConsumerGroup)
	if online := p.opts.Clients.Group(req.ConsumerGroup); online == nil || online.ClientID(conn.ID()) == "" {
		if beat := p.opts.Rewound.Heartbeat(group); beat != nil {
			p.opts.Clients.Heartbeat(conn, beat)
			p.opts.Rewound.Registered(group)
		}
	}
	reached := max(p.resumeOffset(req), p.opts.Offsets.QueryPulled(req.ConsumerGroup, req.Topic, req.QueueID))
	verdict, rebalance := p.opts.Rewound.AdmitPull(conn, req, reached)
	if rebalance {
		p.opts.Clients.RebalanceOne(conn, group)
	}
	return verdict
}

// resumeOffset returns the first offset of the pulled queue that the group has not consumed.
func (p *Pull) resumeOffset(req *remoting.PullMessageRequest) int64 {
	queue := p.opts.Store.Queue(req.Topic, req.QueueID)
	if queue == nil {
		return 0
	}
	return max(queue.Min(), p.opts.Offsets.Query(req.ConsumerGroup, req.Topic, req.QueueID))
}

// turnBack responds to a pull that admitAfterRewind has not admitted.
func (p *Pull) turnBack(ex *remoting.Exchange, req *remoting.PullMessageRequest, verdict staleoffsets.Verdict) error {
	next := p.resumeOffset(req)
	switch {
	case verdict == staleoffsets.Move:
		ex.Reply.Code = remoting.PullOffsetMoved
		// The heartbeat is 10 s away. A client that fetched the route meanwhile would leave this retry queue unread for 30 s.
		if group := findGroup(p.opts.Groups, req.ConsumerGroup, ex); group != nil {
			createRetryTopic(ex, p.opts.RetryTopics, string(req.ConsumerGroup), group.RetryQueueNums)
		}
	case req.QueueOffset > next:
		// The Go client repeats a rejected pull after it has released the queue, so the offset must be harmless by then.
		ex.Reply.Code = remoting.PullRetryImmediately
	default:
		return errRejoining
	}
	ex.Reply.Remark = errRejoining.Remark
	remoting.EncodeHeader(&ex.Reply.Ext, &remoting.PullMessageResponse{NextBeginOffset: next, MaxOffset: next})
	return nil
}
