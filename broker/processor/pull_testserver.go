package processor

// This file has the parts of a pull that run only on a test server.

import (
	"github.com/wheelmq/wheelmq/broker/inflight"
	"github.com/wheelmq/wheelmq/broker/staleoffsets"
	"github.com/wheelmq/wheelmq/remoting"
)

var errRejoining = &remoting.Error{Code: remoting.ServiceNotAvailable, Remark: "a test has replaced the store; the consumer must rebalance"}

// afterTestReset reports whether a test has replaced the store.
func (p *Pull) afterTestReset() bool { return p.opts.Rewound != nil }

// admitAfterTestReset makes a consumer that has offsets of a replaced store rejoin its group.
func (p *Pull) admitAfterTestReset(conn remoting.Conn, req *remoting.PullMessageRequest) staleoffsets.Verdict {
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

// turnBack responds to a pull that admitAfterTestReset has not admitted.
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

// checkAfterTestReset redirects a pull whose offset belongs to the replaced store.
func (r *pullPoll) checkAfterTestReset() {
	opts, got := &r.p.opts, &r.got
	if !opts.Rewound.Take(r.group.GroupName, r.topic.TopicName, r.queueID, r.offset) && r.offset <= got.max {
		return
	}
	committed := opts.Offsets.Query(r.groupName, r.topicName, r.queueID)
	if at := min(max(committed, got.min), got.max); at < r.offset {
		got.set(remoting.PullRetryImmediately, "OFFSET_OF_AN_EARLIER_LIFE", at)
	}
}

// keepCommitAfterTestReset turns an empty response into a success without messages, while a Go client that has just rejoined
// has unfinished messages in the queue.
//
// The loop of a queue that the client has released may pull once more, at an offset that the new store has reached again. That
// loop holds no message, so an empty response makes it commit the offset, while the loop that replaced it is still consuming the
// messages before. The two pulls look alike. A success commits nothing, and neither would the current loop at this point.
func (r *pullPoll) keepCommitAfterTestReset() {
	opts, got := &r.p.opts, &r.got
	empty := got.code == remoting.PullNotFound || (got.code == remoting.PullRetryImmediately && got.next > r.offset)
	if empty && r.goClient && opts.Rewound.JustRejoined(r.connID, r.group.GroupName) && opts.InFlight.Unfinished(r.place()) {
		got.code = remoting.Success
	}
}

func (r *pullPoll) trackRequestOnTestServer() {
	if r.p.opts.InFlight != nil {
		r.p.opts.InFlight.Asked(r.place(), r.connID, r.offset)
	}
}

func (r *pullPoll) trackDeliveryOnTestServer() {
	if r.p.opts.InFlight != nil {
		r.p.opts.InFlight.GivenLast(r.place(), r.got.last)
		r.p.opts.InFlight.Given(r.place(), r.connID, r.offset, r.got.next, int64(r.got.msgs))
	}
}

func (r *pullPoll) place() inflight.Place {
	return inflight.Place{Group: r.group.GroupName, Topic: r.topic.TopicName, QueueID: r.queueID}
}
