package processor

import (
	"github.com/wheelmq/wheelmq/broker/inflight"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lite"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
)

// ackLite serves an ACK_MESSAGE with a lite topic.
func (a *PopAck) ackLite(ex *remoting.Exchange, req *remoting.AckMessageRequest) error {
	r, err := a.receipt(req)
	if err != nil {
		return err
	}
	acked, err := a.Lite.Ack(&r)
	acked = acked || (err == nil && a.goneLite(&r))
	reportInFlight(ex, &ex.Reply, acked)
	if acked {
		a.count(req)
	}
	if acked && a.InFlight != nil {
		a.InFlight.Acked(litePlace(&r), r.PopTime, []int64{r.Offset})
	}
	return err
}

// changeLite serves a CHANGE_MESSAGE_INVISIBLETIME with a lite topic. The handle stays valid.
func (a *PopAck) changeLite(ex *remoting.Exchange, req *remoting.ChangeInvisibleTimeRequest) error {
	var head remoting.ChangeInvisibleTimeResponse
	defer remoting.EncodeHeader(&ex.Reply.Ext, &head)
	r, err := a.receipt(&remoting.AckMessageRequest{
		ConsumerGroup: req.ConsumerGroup, Topic: req.Topic, QueueID: req.QueueID, ExtraInfo: req.ExtraInfo, Offset: req.Offset,
		LiteTopic: req.LiteTopic,
	})
	if err != nil {
		return err
	}
	wallOffset := clock.WallOffsetMillis(a.Clock)
	until := a.Clock.NowMillis() + min(max(req.InvisibleTime, 0), maxInvisibleMs)
	hidden, err := a.Lite.Hide(&r, until, req.Suspend)
	hidden = hidden || (err == nil && a.goneLite(&r))
	reportInFlight(ex, &ex.Reply, hidden)
	if !hidden {
		return err
	}
	head = remoting.ChangeInvisibleTimeResponse{PopTime: r.PopTime, InvisibleTime: until + wallOffset - r.PopTime, ReviveQID: orderReviveQid}
	if a.InFlight != nil && !hasHandleMode(ex, remoting.HandleKeep) {
		a.InFlight.PutOff(litePlace(&r), r.Offset, r.PopTime, r.PopTime)
	}
	return nil
}

func (a *PopAck) receipt(req *remoting.AckMessageRequest) (r lite.Receipt, err error) {
	parent := a.Topics.Get(req.Topic)
	if parent == nil {
		return r, remoting.Errorf(remoting.TopicNotExist, "topic[%s] not exist, apply first please! %s", req.Topic, faq)
	}
	group := a.Groups.Lookup(req.ConsumerGroup)
	if group == nil || subscription.LiteParent(group) != parent.TopicName {
		return r, remoting.Errorf(remoting.InvalidParameter, "group type or bind topic not match.")
	}
	h, err := parseHandle(req.ExtraInfo)
	if err != nil {
		return r, err
	}
	if req.QueueID != 0 || h.reviveQid != orderReviveQid {
		return r, remoting.Errorf(remoting.InvalidParameter, "ack queue illegal.")
	}
	return lite.Receipt{
		Group: group.GroupName, Parent: parent.TopicName, Lite: req.LiteTopic, Offset: req.Offset, PopTime: h.popTime, LogOffset: h.logOffset,
	}, nil
}

func (a *PopAck) goneLite(r *lite.Receipt) bool {
	return a.gone([]byte(litePlace(r).Topic), 0, r.Offset)
}

func litePlace(r *lite.Receipt) inflight.Place {
	return inflight.Place{Group: r.Group, Topic: lightname.OfLite(r.Parent, string(r.Lite))}
}
