package proxy

import (
	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/proxy/backend"
)

// adoptLiteProperty lets a delayed message name its lite topic in a property. Most clients refuse to set both fields.
func (s *service) adoptLiteProperty(messages []*v2.Message) {
	if len(messages) != 1 || messages[0].GetSystemProperties().GetDeliveryTimestamp() == nil {
		return
	}
	m := messages[0]
	name, named := m.UserProperties[lightname.PropertyLite]
	if named && m.SystemProperties.LiteTopic == nil && s.Differences.On(difference.GRPCLiteDelay) {
		m.SystemProperties.LiteTopic = &name
		delete(m.UserProperties, lightname.PropertyLite)
	}
}

// delaysLite reports whether a topic is a parent that takes delayed messages for its lite topics.
func (s *service) delaysLite(topic *backend.Topic) bool {
	return topic.Type == v2.MessageType_LITE.String() && s.Differences.On(difference.GRPCLiteDelay)
}
