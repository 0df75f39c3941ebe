package processor

import (
	"github.com/wheelmq/wheelmq/broker/internal/consume/lite"
	"github.com/wheelmq/wheelmq/broker/internal/consume/pace"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/bounded"
	"github.com/wheelmq/wheelmq/remoting"
)

// litePop is a validated POP_LITE_MESSAGE (200070), or a NOTIFICATION (200054) of a lite consumer.
type litePop struct {
	pop           *Pop
	kind          longpoll.Kind
	client        *lite.Client
	group, parent string
	attempt       string
	maxNums       int32
	invisibleMs   int64
	deadline      int64 // end of the long poll on the wire clock; 0 for none
	brief         bool  // the deadline is not the client's; see sweepWaitMs
	connID        uint64
	pending       *remoting.Pending // nil while the handler runs
	cold          []coldClaim

	gate   *pace.Gate // if not nil, the request waits there
	turn   *pace.Turn // its last wait there, or nil
	handed int32      // messages of the last read
}

// sweepWaitMs is how long a request without a poll time waits for the first look at a wildcard group's lite topics.
const sweepWaitMs = 1000

func (p *Pop) popLite(ex *remoting.Exchange) error {
	var req remoting.PopLiteRequest
	if err := remoting.DecodeHeader(&ex.Req.Ext, &req); err != nil {
		return err
	}
	l, err := p.checkLite(ex, &req)
	if err != nil {
		remoting.EncodeHeader(&ex.Reply.Ext, new(remoting.PopLiteResponse))
		return err
	}
	if err := bounded.Name.Check("attemptId", len(req.AttemptID)); err != nil {
		return err
	}
	l.kind = longpoll.Pop
	l.attempt = string(req.AttemptID)
	p.opts.Lite.Repeat(l.client, l.attempt)
	l.serve(ex)
	return nil
}

func (p *Pop) liteNotification(ex *remoting.Exchange, req *remoting.NotificationRequest) error {
	l, err := p.checkLite(ex, &remoting.PopLiteRequest{
		ClientID: req.ClientID, ConsumerGroup: req.ConsumerGroup, Topic: req.Topic, MaxMsgNum: 1, PollTime: req.PollTime,
		BornTime: req.BornTime, RepeatsSet: req.RepeatsSet,
	})
	if err != nil {
		remoting.EncodeHeader(&ex.Reply.Ext, new(remoting.NotificationResponse))
		return err
	}
	l.kind = longpoll.Notification
	p.opts.Lite.Repeat(l.client, string(req.AttemptID))
	l.serve(ex)
	return nil
}

// checkLite validates a request in RocketMQ's order, and joins its client.
func (p *Pop) checkLite(ex *remoting.Exchange, req *remoting.PopLiteRequest) (l litePop, err error) {
	now := p.opts.WireClock.NowMillis()
	if req.BornTime == 0 {
		req.BornTime = now
	}
	if err := p.checkRequest(now-req.BornTime-req.PollTime, req.MaxMsgNum); err != nil {
		return l, err
	}
	parent := p.opts.Topics.Get(req.Topic)
	switch {
	case parent == nil:
		return l, remoting.Errorf(remoting.TopicNotExist, "topic [%s] not exist, apply first please! %s", req.Topic, faq)
	case parent.Perm&topic.PermRead == 0:
		return l, remoting.Errorf(remoting.NoPermission, "the topic [%s] peeking message is forbidden", req.Topic)
	case !topic.IsLite(parent):
		return l, remoting.Errorf(remoting.InvalidParameter, "the topic [%s] message type not match", req.Topic)
	}
	group, err := p.enabledGroup(ex, req.ConsumerGroup)
	if err != nil {
		return l, err
	}
	if subscription.LiteParent(group) != parent.TopicName {
		return l, remoting.Errorf(remoting.InvalidParameter, "subscription bind topic not match, %s", req.ConsumerGroup)
	}
	client, known, err := p.opts.Lite.Join(group, req.ClientID)
	if err != nil {
		return l, err
	}
	if req.RepeatsSet && !known {
		return l, remoting.Errorf(remoting.SubscriptionNotExist, "the broker lacks the lite subscriptions of client %s", req.ClientID)
	}
	return litePop{
		pop: p, client: client, group: group.GroupName, parent: parent.TopicName, maxNums: req.MaxMsgNum, connID: ex.Conn.ID(),
		invisibleMs: min(max(req.InvisibleTime, 0), maxInvisibleMs), deadline: pollUntil(now, req.BornTime, req.PollTime),
	}, nil
}

// serve answers at once, or goes on with a copy of l.
func (l *litePop) serve(ex *remoting.Exchange) {
	if l.try(&ex.Reply) {
		return
	}
	held := *l
	held.pending = ex.Defer()
	held.wait()
}

// try fills the reply, unless the request must wait for the disk or for a message.
func (l *litePop) try(reply *remoting.Reply) (answered bool) {
	if l.readAtPace(reply) {
		return true
	}
	if len(l.cold) > 0 {
		return false
	}
	outlook, now := l.pop.opts.Lite.Look(l.client), l.pop.opts.WireClock.NowMillis()
	if !outlook.Ready {
		l.gate = nil
	}
	if l.gate != nil {
		if l.turn.Last() || l.pop.opts.Polls.Full() {
			l.answerEmpty(reply, remoting.PollingTimeout)
			return true
		}
		return false
	}
	if l.kind == longpoll.Notification && outlook.Ready {
		remoting.EncodeHeader(&reply.Ext, &remoting.NotificationResponse{HasMsg: true})
		return true
	}
	expected := l.maxNums > 0 && (outlook.Ready || outlook.Sweeping)
	if l.deadline == 0 && expected {
		l.deadline, l.brief = now+sweepWaitMs, true
	}
	if now < l.deadline && !outlook.Gone && (expected || !l.brief) {
		return false
	}
	l.answerEmpty(reply, remoting.PollingTimeout)
	return true
}

// answerEmpty also passes on a wake-up that the request may have used up.
func (l *litePop) answerEmpty(reply *remoting.Reply, code int32) {
	l.pop.opts.Lite.PassOn(l.client)
	if l.kind == longpoll.Notification {
		remoting.EncodeHeader(&reply.Ext, &remoting.NotificationResponse{PollingFull: code == remoting.PollingFull})
		return
	}
	l.pop.opts.Stats.Missed()
	reply.Code, reply.Remark = code, "NO_MESSAGE_IN_QUEUE"
	remoting.EncodeHeader(&reply.Ext, &remoting.PopLiteResponse{
		PopTime: clock.WallMillis(l.pop.opts.Clock), InvisibleTime: l.invisibleMs, ReviveQID: orderReviveQid, OrderCountInfo: []byte{},
	})
}

func noRetryTopics(_, _ string) []string { return nil }

// wait has Resume called, after which l belongs to another goroutine.
func (l *litePop) wait() {
	if l.gate != nil {
		l.awaitTurn()
		return
	}
	opts := &l.pop.opts
	w := &longpoll.Waiter{
		QueueID: longpoll.AnyQueue, Deadline: l.deadline, ConnID: l.connID, Group: l.group, Kind: l.kind, Idle: l.maxNums == 0, Resumer: l,
	}
	if len(l.cold) > 0 {
		l.load(w)
		return
	}
	client, conn := l.client, l.pending.Conn()
	brief := l.brief
	w.Topic = opts.Lite.Look(client).Key
	if !opts.Polls.ParkPop(w, noRetryTopics) {
		l.answerEmpty(&l.pending.Reply, remoting.PollingFull)
		l.pending.Send()
		return
	}
	// What has happened since the read has woken nobody.
	switch outlook := opts.Lite.Look(client); {
	case outlook.Ready && !w.Idle, outlook.Gone, outlook.Key != w.Topic, brief && !outlook.Sweeping:
		opts.Polls.Resume(w)
	case conn.Closed():
		opts.Polls.ConnClosed(w.ConnID)
	}
}

// Resume implements longpoll.Resumer.
func (l *litePop) Resume(reason longpoll.Reason) {
	switch {
	case l.pending.Conn().Closed() || reason == longpoll.Gone || reason == longpoll.Stopping:
		l.returnCold()
		l.answerEmpty(&l.pending.Reply, remoting.PollingTimeout)
	case reason == longpoll.TimedOut:
		l.deadline = min(l.deadline, l.pop.opts.WireClock.NowMillis())
		fallthrough
	default:
		if !l.try(&l.pending.Reply) {
			l.wait()
			return
		}
	}
	l.pending.Send()
}
