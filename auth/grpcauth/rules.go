package grpcauth

import (
	"strings"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
)

// A requirement checks the permissions of one message and keeps the first refusal.
// Like the proxy, it ignores resource_namespace.
type requirement struct {
	caller *auth.Caller
	waived bool
	err    error
}

// Permit refuses a caller who lacks a permission for a request that came by another way than gRPC.
func Permit(caller *auth.Caller, request proto.Message) error {
	r := requirement{caller: caller}
	if !r.apply(request) {
		return caller.Refuse(auth.NoRule, "")
	}
	return r.err
}

// apply runs the rule for a message, and reports whether there is one.
func (r *requirement) apply(request proto.Message) bool {
	switch m := request.(type) {
	case *v2.QueryRouteRequest:
		r.topic(m.Topic, auth.Pub|auth.Sub)
	case *v2.SendMessageRequest:
		for _, message := range m.Messages {
			r.topic(message.GetTopic(), auth.Pub)
			r.lightQueues(message.GetUserProperties()[lightname.PropertyNames])
		}
	case *v2.EndTransactionRequest:
		r.topic(m.Topic, auth.Pub)
	case *v2.RecallMessageRequest:
		r.topic(m.Topic, auth.Pub)
	case *v2.QueryAssignmentRequest:
		r.consume(m.Group, m.Topic, auth.Sub)
	case *v2.ReceiveMessageRequest:
		r.consume(m.Group, m.MessageQueue.GetTopic(), auth.Sub)
	case *v2.AckMessageRequest:
		r.consume(m.Group, m.Topic, auth.Sub)
	case *v2.ChangeInvisibleDurationRequest:
		// The topic counts too, as for the remoting request that this call becomes.
		r.consume(m.Group, m.Topic, auth.Sub)
	case *v2.ForwardMessageToDeadLetterQueueRequest:
		r.consume(m.Group, m.Topic, auth.Sub)
	case *v2.SyncLiteSubscriptionRequest:
		r.consume(m.Group, m.Topic, auth.Sub)
	case *v2.PullMessageRequest:
		r.consume(m.Group, m.MessageQueue.GetTopic(), auth.Sub)
	case *v2.UpdateOffsetRequest:
		r.consume(m.Group, m.MessageQueue.GetTopic(), auth.Sub|auth.Update)
	case *v2.GetOffsetRequest:
		r.consume(m.Group, m.MessageQueue.GetTopic(), auth.Sub|auth.Get)
	case *v2.QueryOffsetRequest:
		r.topic(m.MessageQueue.GetTopic(), auth.Sub|auth.Get)
	case *v2.HeartbeatRequest:
		if m.ClientType != v2.ClientType_PRODUCER {
			r.optionalGroup(m.Group)
		}
	case *v2.NotifyClientTerminationRequest:
		r.optionalGroup(m.Group)
	case *v2.TelemetryCommand:
		r.settings(m.GetSettings())
	default:
		return false
	}
	return true
}

func (r *requirement) settings(s *v2.Settings) {
	for _, topic := range s.GetPublishing().GetTopics() {
		r.topic(topic, auth.Pub)
	}
	if subscription := s.GetSubscription(); subscription != nil {
		r.group(subscription.Group, auth.Sub)
		for _, entry := range subscription.Subscriptions {
			r.topic(entry.GetTopic(), auth.Sub)
		}
	}
}

// lightQueues checks the queues that a message names. Each is a topic of its own.
func (r *requirement) lightQueues(names string) {
	for name := range strings.SplitSeq(names, ",") {
		if name != "" {
			r.require(auth.OnTopic([]byte(name), auth.Pub))
		}
	}
}

func (r *requirement) consume(group, topic *v2.Resource, actions auth.Actions) {
	r.group(group, actions)
	r.topic(topic, actions)
}

func (r *requirement) optionalGroup(group *v2.Resource) {
	if group.GetName() != "" {
		r.group(group, auth.Sub)
	}
}

func (r *requirement) topic(topic *v2.Resource, actions auth.Actions) {
	r.require(auth.OnTopic([]byte(topic.GetName()), actions))
}

func (r *requirement) group(group *v2.Resource, actions auth.Actions) {
	r.require(auth.OnGroup([]byte(group.GetName()), actions))
}

func (r *requirement) require(need auth.Need) {
	if !r.waived && r.err == nil {
		r.err = r.caller.Require(need)
	}
}

// note passes on the outcome of a producer's or consumer's request.
func note(caller *auth.Caller, request proto.Message, err error) {
	if !caller.Notes(err) {
		return
	}
	var group, topic *v2.Resource
	sends := false
	switch m := request.(type) {
	case *v2.QueryRouteRequest:
		topic = m.Topic
	case *v2.SendMessageRequest:
		topic, sends = first(m.Messages).GetTopic(), true
	case *v2.QueryAssignmentRequest:
		group, topic = m.Group, m.Topic
	case *v2.ReceiveMessageRequest:
		group, topic = m.Group, m.MessageQueue.GetTopic()
	case *v2.HeartbeatRequest:
		group = m.Group
	case *v2.TelemetryCommand:
		if s := m.GetSettings().GetSubscription(); s != nil {
			group, topic = s.Group, first(s.Subscriptions).GetTopic()
		} else {
			topic, sends = first(m.GetSettings().GetPublishing().GetTopics()), true
		}
	}
	caller.Note([]byte(group.GetName()), []byte(topic.GetName()), sends, err)
}

func first[T any](list []*T) *T {
	if len(list) == 0 {
		return nil
	}
	return list[0]
}
