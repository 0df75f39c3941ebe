package rules

import (
	"encoding/json"
	"strings"

	"github.com/wheelmq/wheelmq/auth"
	"github.com/wheelmq/wheelmq/internal/base/collect"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

// body checks the resources that a JSON body names. An unreadable body ends the request.
func body[T any](needsOf func(*T) []auth.Need) check {
	return func(r *request) error {
		var decoded T
		if len(r.cmd.Body) > 0 {
			if err := fastjson.Unmarshal(r.cmd.Body, &decoded); err != nil {
				return remoting.Errorf(remoting.SystemError, "decode request body: %v", err)
			}
		}
		return r.caller.Require(needsOf(&decoded)...)
	}
}

func consumes(group, topic string) []auth.Need {
	return []auth.Need{auth.OnGroup([]byte(group), sub), auth.OnTopic([]byte(topic), sub)}
}

// heartbeat skips retry topics: clients subscribe to them on their own, and each pull is checked.
func heartbeat(b *remoting.HeartbeatData) (list []auth.Need) {
	for _, consumer := range b.ConsumerDataSet {
		list = append(list, auth.OnGroup([]byte(consumer.GroupName), sub))
		for _, s := range consumer.SubscriptionDataSet {
			if !topicname.IsRetry(s.Topic) {
				list = append(list, auth.OnTopic([]byte(s.Topic), sub))
			}
		}
	}
	return list
}

func lockBatch(b *remoting.LockBatchBody) []auth.Need {
	list := []auth.Need{auth.OnGroup([]byte(b.ConsumerGroup), sub)}
	for _, queue := range b.MQSet {
		list = append(list, auth.OnTopic([]byte(queue.Topic), sub))
	}
	return list
}

func batchAck(b *remoting.BatchAckBody) (list []auth.Need) {
	for _, ack := range b.Acks {
		list = append(list, consumes(ack.ConsumerGroup, ack.Topic)...)
	}
	return list
}

func assignment(b *remoting.QueryAssignmentRequestBody) []auth.Need {
	return consumes(b.ConsumerGroup, b.Topic)
}

type (
	clientConfigBody struct {
		Group            string                    `json:"group"`
		SubscriptionData remoting.SubscriptionData `json:"subscriptionData"`
	}
	liteSubscriptionsBody struct {
		SubscriptionSet []struct{ Group, Topic string } `json:"subscriptionSet"`
	}
	topicListBody struct {
		TopicConfigList []remoting.TopicConfig `json:"topicConfigList"`
	}
	groupListBody struct {
		GroupConfigList []json.RawMessage `json:"groupConfigList"`
	}
)

func clientConfig(b *clientConfigBody) []auth.Need {
	return consumes(b.Group, b.SubscriptionData.Topic)
}

func liteSubscriptions(b *liteSubscriptionsBody) (list []auth.Need) {
	for _, s := range b.SubscriptionSet {
		list = append(list, consumes(s.Group, s.Topic)...)
	}
	return list
}

func createTopics(b *topicListBody) (list []auth.Need) {
	for _, config := range b.TopicConfigList {
		list = append(list, auth.OnTopic([]byte(config.TopicName), auth.Create))
	}
	return list
}

func createGroup(config *remoting.SubscriptionGroupConfig) []auth.Need {
	needs := []auth.Need{auth.OnGroup([]byte(config.GroupName), auth.Create|update)}
	// A lane takes messages from its base.
	if base := strings.TrimSpace(config.Attributes["+"+lane.AttributeOf]); base != "" {
		needs = append(needs, auth.OnGroup([]byte(base), update))
	}
	return needs
}

// createGroups decodes entry by entry, like the handler, which also rejects the whole list for an unreadable one.
func createGroups(b *groupListBody) (list []auth.Need) {
	for _, entry := range b.GroupConfigList {
		var config remoting.SubscriptionGroupConfig
		_ = fastjson.Unmarshal(entry, &config)
		list = append(list, createGroup(&config)...)
	}
	return list
}

func deleteTopics(b *remoting.DeleteTopicListBody) []auth.Need {
	return collect.Map(b.TopicList, func(name string) auth.Need { return auth.OnTopic([]byte(name), auth.Delete) })
}

func deleteGroups(b *remoting.DeleteSubscriptionGroupListBody) []auth.Need {
	return collect.Map(b.GroupNameList, func(name string) auth.Need { return auth.OnGroup([]byte(name), auth.Delete) })
}
