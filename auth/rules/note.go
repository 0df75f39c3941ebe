package rules

import (
	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// maxNotedHeartbeat bounds the bytes that a stranger can make the event loop decode.
const maxNotedHeartbeat = 32 << 10

// note passes on the outcome of a producer's or consumer's request. The probes of wheelmq doctor name no queue.
func note(caller *auth.Caller, cmd *remoting.Command, err error) {
	r := request{cmd: cmd}
	switch cmd.Code {
	case remoting.SendMessage, remoting.SendMessageV2, remoting.SendBatchMessage:
		if r.field("queueId") != nil || r.field("e") != nil {
			caller.Note(nil, remoting.SendTopic(&cmd.Ext), true, err)
		}
	case remoting.PullMessage, remoting.LitePullMessage, remoting.PopMessage, remoting.PopLiteMessage:
		if (r.field("queueId") != nil || cmd.Code != remoting.PullMessage) && !topicname.IsRetry(r.field("topic")) {
			caller.Note(r.field("consumerGroup"), r.field("topic"), false, err)
		}
	case remoting.HeartBeat:
		var beat remoting.HeartbeatData
		if len(cmd.Body) > maxNotedHeartbeat || fastjson.Unmarshal(cmd.Body, &beat) != nil {
			return
		}
		for _, consumer := range beat.ConsumerDataSet {
			var topic string
			for _, s := range consumer.SubscriptionDataSet {
				if !topicname.IsRetry(s.Topic) {
					topic = s.Topic
				}
			}
			caller.Note([]byte(consumer.GroupName), []byte(topic), false, err)
		}
	}
}
