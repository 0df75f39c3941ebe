package broker_test

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/internal/testing/rig"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// editGroup creates or changes a group with edits such as "+lane.of=B".
func (l *lab) editGroup(group string, edits ...string) *remoting.Command {
	l.t.Helper()
	config := remoting.DefaultSubscriptionGroupConfig(group)
	config.Attributes = rig.Edits(edits...)
	return l.ask(remoting.UpdateAndCreateSubscriptionGroup, new(remoting.ExtWriter), l.encode(config))
}

func (l *lab) mustEditGroup(group string, edits ...string) {
	l.t.Helper()
	reply := l.editGroup(group, edits...)
	require.Equal(l.t, reply.Code, remoting.Success, "%s %q: %s", group, edits, reply.Remark)
}

func (l *lab) setLane(base, name, state string) {
	l.t.Helper()
	l.mustEditGroup(lane.GroupName(base, name), "+lane.of="+base, "+lane.name="+name, "+lane.state="+state)
}

func (l *lab) lanes(group string) []lane.Status {
	l.t.Helper()
	var answer lane.Answer
	reply := l.call(remoting.GetLanes, new(remoting.ExtWriter), l.encode(lane.Query{Group: group, Count: true}))
	require.NoError(l.t, json.Unmarshal(reply.Body, &answer))
	return answer.Lanes
}

// sendTo stores a message with properties, given as names and values.
func (l *lab) sendTo(topic string, queueID int32, body string, named ...string) {
	l.t.Helper()
	req := remoting.SendMessageRequest{
		ProducerGroup: []byte("P"), Topic: []byte(topic), DefaultTopic: []byte(message.TopicAutoCreate), DefaultTopicQueueNums: 2,
		QueueID: queueID, Properties: propertiesOf(named...),
	}
	var ext remoting.ExtWriter
	req.EncodeV2(&ext)
	l.call(remoting.SendMessageV2, &ext, []byte(body))
}

func (l *lab) parseAll(body []byte) (list []message.View) {
	l.t.Helper()
	for len(body) > 0 {
		v := rig.Made(message.Parse(body))
		list, body = append(list, v), body[v.Size:]
	}
	return list
}

func (l *lab) recordAt(logOffset int64) message.View {
	l.t.Helper()
	slice := rig.Made(l.broker.Store().Record(logOffset, 0))
	defer slice.Release()
	return l.parseAll(slices.Clone(slice.Bytes))[0]
}

// offsetOf returns where a group goes on in a queue.
func (l *lab) offsetOf(group, topic string, queueID int32) int64 {
	l.t.Helper()
	reply := l.request(remoting.QueryConsumerOffset, &remoting.QueryConsumerOffsetRequest{
		ConsumerGroup: []byte(group), Topic: []byte(topic), QueueID: queueID, SetZeroIfNotFound: true,
	})
	var resp remoting.QueryConsumerOffsetResponse
	if reply.Code == remoting.Success {
		require.NoError(l.t, remoting.DecodeHeader(&reply.Ext, &resp))
	}
	return resp.Offset
}

// pullAt returns the messages of one pull, and the offset of the next.
func (l *lab) pullAt(group, topic string, queueID int32, at int64, most int32, tags string) (list []message.View, next int64) {
	l.t.Helper()
	reply := l.request(remoting.PullMessage, &remoting.PullMessageRequest{
		ConsumerGroup: []byte(group), Topic: []byte(topic), QueueID: queueID, QueueOffset: at, MaxMsgNums: most,
		SysFlag: remoting.PullFlagSubscription, Subscription: []byte(tags),
	})
	if reply.Code == remoting.TopicNotExist {
		return nil, at
	}
	var resp remoting.PullMessageResponse
	require.NoError(l.t, remoting.DecodeHeader(&reply.Ext, &resp))
	return l.parseAll(reply.Body), resp.NextBeginOffset
}

func (l *lab) commitIn(group, topic string, queueID int32, at int64) {
	l.t.Helper()
	l.must(remoting.UpdateConsumerOffset, &remoting.UpdateConsumerOffsetRequest{
		ConsumerGroup: []byte(group), Topic: []byte(topic), QueueID: queueID, CommitOffset: at,
	})
}

func (l *lab) ackIn(group, stored string, queueID int32, offset, popTime int64, order bool) {
	l.t.Helper()
	reviveQueue := map[bool]int{true: 999}[order]
	l.must(remoting.AckMessage, &remoting.AckMessageRequest{
		ConsumerGroup: []byte(group), Topic: []byte(stored), QueueID: queueID, Offset: offset,
		ExtraInfo: fmt.Appendf(nil, "0 %d 60000 %d 0 broker-a %d %d", popTime, reviveQueue, queueID, offset),
	})
}
