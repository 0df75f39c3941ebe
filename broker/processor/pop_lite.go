package processor

import (
	"strconv"
	"sync"

	"github.com/wheelmq/wheelmq/broker/filter"
	"github.com/wheelmq/wheelmq/broker/internal/consume/decide"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lite"
	"github.com/wheelmq/wheelmq/broker/longpoll"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/bounded"
	"github.com/wheelmq/wheelmq/remoting"
)

// litePoll is the reader of a POP_LITE_MESSAGE (200070), or of a lite consumer's NOTIFICATION (200054).
type litePoll struct {
	poll
	p           *Pop
	client      *lite.Client
	attemptID   string
	invisibleMs int64
	brief       bool         // the client asked for no wait, and the deadline comes from sweepWaitMs
	claims      []lite.Claim // the lite topics that wait for the disk, one for each of poll.cold or poll.loaded

	// The present attempt.
	now, popTime int64 // as in popPoll
	filled       bool  // the reply has no room for the next message
	announces    bool  // the notification has found a message
	failed       error
	times        []int32 // earlier deliveries of each message
	text         []byte  // a buffer
}

var litePolls = sync.Pool{New: func() any { return new(litePoll) }}

// sweepWaitMs is how long a request without a poll time waits for the first look at a wildcard group's lite topics.
const sweepWaitMs = 1000

func (p *Pop) popLite(ex *remoting.Exchange) error {
	var req remoting.PopLiteRequest
	if err := remoting.DecodeHeader(&ex.Req.Ext, &req); err != nil {
		return err
	}
	r, err := p.checkLite(ex, &req)
	if err != nil {
		remoting.EncodeHeader(&ex.Reply.Ext, new(remoting.PopLiteResponse))
		return err
	}
	if err := bounded.Name.Check("attemptId", len(req.AttemptID)); err != nil {
		return err
	}
	r.kind = longpoll.Pop
	r.attemptID = string(req.AttemptID)
	p.opts.Lite.Repeat(r.client, r.attemptID)
	r.attempt()
	return nil
}

func (p *Pop) liteNotification(ex *remoting.Exchange, req *remoting.NotificationRequest) error {
	r, err := p.checkLite(ex, &remoting.PopLiteRequest{
		ClientID: req.ClientID, ConsumerGroup: req.ConsumerGroup, Topic: req.Topic, MaxMsgNum: 1, PollTime: req.PollTime,
		BornTime: req.BornTime, RepeatsSet: req.RepeatsSet,
	})
	if err != nil {
		remoting.EncodeHeader(&ex.Reply.Ext, new(remoting.NotificationResponse))
		return err
	}
	r.kind = longpoll.Notification
	p.opts.Lite.Repeat(r.client, string(req.AttemptID))
	r.attempt()
	return nil
}

// checkLite validates a request in RocketMQ's order, and joins its client.
func (p *Pop) checkLite(ex *remoting.Exchange, req *remoting.PopLiteRequest) (*litePoll, error) {
	r := litePolls.Get().(*litePoll)
	r.begin(&p.driver, ex, r)
	lateMs := r.setDeadline(req.BornTime, req.PollTime)
	if err := p.checkRequest(lateMs, req.MaxMsgNum); err != nil {
		return nil, err
	}
	parent, group, err := p.readableLite(req.Topic, req.ConsumerGroup, ex)
	if err != nil {
		return nil, err
	}
	client, known, err := p.opts.Lite.Join(group, req.ClientID)
	if err != nil {
		return nil, err
	}
	if req.RepeatsSet && !known {
		return nil, remoting.Errorf(remoting.SubscriptionNotExist, "the broker lacks the lite subscriptions of client %s", req.ClientID)
	}
	r.p = p
	r.how, r.filter = decide.PopLite, filter.All
	r.group, r.topic = group, parent
	r.client, r.clientID = client, client.ID()
	r.queueID, r.maxNums = longpoll.AnyQueue, req.MaxMsgNum
	r.invisibleMs = min(max(req.InvisibleTime, 0), maxInvisibleMs)
	return r, nil
}

// readableLite is readable for a parent topic and its lite group.
func (p *Pop) readableLite(topicName, groupName []byte, creator *remoting.Exchange) (*topic.Config, *subscription.Config, error) {
	parent := p.opts.Topics.Get(topicName)
	switch {
	case parent == nil:
		return nil, nil, remoting.Errorf(remoting.TopicNotExist, "topic [%s] not exist, apply first please! %s", topicName, faq)
	case parent.Perm&topic.PermRead == 0:
		return nil, nil, remoting.Errorf(remoting.NoPermission, "the topic [%s] peeking message is forbidden", topicName)
	case !topic.IsLite(parent):
		return nil, nil, remoting.Errorf(remoting.InvalidParameter, "the topic [%s] message type not match", topicName)
	}
	group, err := p.enabledGroup(groupName, creator)
	if err != nil {
		return nil, nil, err
	}
	if subscription.LiteParent(group) != parent.TopicName {
		return nil, nil, remoting.Errorf(remoting.InvalidParameter, "subscription bind topic not match, %s", groupName)
	}
	return parent, group, nil
}

func (r *litePoll) recheck() error {
	if err := r.p.checkRequest(0, r.maxNums); err != nil {
		return err
	}
	n := len(r.topic.TopicName)
	r.text = append(append(r.text[:0], r.topic.TopicName...), r.group.GroupName...)
	parent, group, err := r.p.readableLite(r.text[:n], r.text[n:], nil)
	if err == nil {
		r.topic, r.group = parent, group
	} else if r.p.opts.Lite.Look(r.client).Gone {
		return nil // the client was removed with its group, and gets an empty response
	}
	return err
}

func (r *litePoll) read() wait {
	r.failed = nil
	r.admit()
	if r.kind == longpoll.Pop && r.gate == nil {
		r.readTopics()
	}
	if r.got.msgs == 0 && r.cold != nil {
		return forDisk
	}
	r.returnClaims()
	if r.got.msgs > 0 || r.failed != nil {
		return forNothing
	}
	outlook := r.p.opts.Lite.Look(r.client)
	expected := r.maxNums > 0 && (outlook.Ready || outlook.Sweeping)
	switch {
	case outlook.Ready && r.gate != nil:
		return forTurn
	case outlook.Ready && r.kind == longpoll.Notification:
		r.announces = true
		return forNothing
	case outlook.Gone, r.reason == longpoll.TimedOut, r.brief && !expected:
		return forNothing
	case r.deadline == 0 && expected:
		r.deadline, r.brief = r.wireClock.NowMillis()+sweepWaitMs, true
	}
	r.waitKey = outlook.Key
	return forMessage
}

func (r *litePoll) missed() bool {
	outlook := r.p.opts.Lite.Look(r.client)
	return (outlook.Ready && r.maxNums > 0) || outlook.Gone || outlook.Key != r.waitKey || (r.brief && !outlook.Sweeping)
}

func (r *litePoll) passOn() { r.p.opts.Lite.PassOn(r.client) }

func (r *litePoll) answer(why ending) {
	r.returnClaims()
	if !r.announces {
		r.passOn()
	}
	if why == rejected {
		r.reply.Fail(r.rejection)
	}
	if r.kind == longpoll.Notification {
		remoting.EncodeHeader(&r.reply.Ext, &remoting.NotificationResponse{HasMsg: r.announces, PollingFull: why == crowded})
	} else {
		remoting.EncodeHeader(&r.reply.Ext, new(r.conclude(why)))
	}
	r.send()
	*r = litePoll{times: r.times[:0], text: r.text}
	litePolls.Put(r)
}

// conclude sets the code of a pop's reply, and returns the header.
func (r *litePoll) conclude(why ending) (head remoting.PopLiteResponse) {
	switch {
	case r.got.msgs > 0:
		r.reply.Code, r.reply.Remark = remoting.Success, "FOUND"
		group := r.group.GroupName
		r.text = append(append(r.text[:0], group...), r.topic.TopicName...)
		counters := r.p.opts.Stats.GroupCounters(r.text[:len(group)], r.text[len(group):])
		counters.Got(int64(r.got.msgs), r.got.bytes)
		countRedeliveries(counters, r.times)
		r.text = r.text[:0]
		for _, n := range r.times {
			r.text = append(strconv.AppendInt(r.text, int64(n), 10), ';')
		}
		head.PopTime, head.OrderCountInfo = r.popTime, r.text[:len(r.text)-1]
	case why == rejected:
		return head
	case why == diskBusy:
		r.reply.Fail(errDiskBusy)
		return head
	case r.failed != nil:
		r.reply.Fail(r.failed)
		return head
	default:
		r.p.answerEmpty(r.reply, why)
		head.PopTime, head.OrderCountInfo = clock.WallMillis(r.p.opts.Clock), []byte{}
	}
	head.InvisibleTime, head.ReviveQID = r.invisibleMs, orderReviveQid
	return head
}
