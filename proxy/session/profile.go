package session

import (
	"maps"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/wheelmq/wheelmq/proxy/convert"
	"github.com/wheelmq/wheelmq/remoting"
)

// MaxTopics is how many topics one client may declare.
const MaxTopics = 10_000

// Profile is what a client has declared in its settings or shown by its calls.
type Profile struct {
	Type  v2.ClientType
	Group string // empty for a producer
	// Topics are those published to or subscribed to. The map is never changed.
	Topics   map[string]*convert.Filter
	Settings *v2.Settings // nil until the client sends them

	version int64 // of the subscriptions
}

// Profile returns what is known of the client.
func (s *Session) Profile() Profile {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.profile
}

// Declare replaces the profile by that of new settings.
func (s *Session) Declare(p Profile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.version = time.Now().UnixMilli()
	if p.Group == "" && s.profile.Group == "" && len(s.profile.Topics)+len(p.Topics) <= MaxTopics {
		// A producer is still asked about the transactions of topics that it did not declare.
		maps.Copy(p.Topics, s.profile.Topics)
	}
	// Thousands of idle clients should not each keep a table of retry delays.
	p.Settings = &v2.Settings{
		RequestTimeout: p.Settings.RequestTimeout, UserAgent: p.Settings.UserAgent, PubSub: p.Settings.PubSub,
		BackoffPolicy: &v2.RetryPolicy{MaxAttempts: p.Settings.BackoffPolicy.GetMaxAttempts()},
	}
	s.profile = p
}

// Learn adds what a call shows of the client and reports whether that is news. The topic may be empty.
func (s *Session) Learn(kind v2.ClientType, group, topic string, filter convert.Filter) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := &s.profile
	if p.Settings == nil && p.Type == v2.ClientType_CLIENT_TYPE_UNSPECIFIED {
		p.Type, p.Group = kind, group
	}
	known, ok := p.Topics[topic]
	if topic == "" || group != p.Group || (ok && known.Expression == filter.Expression) || len(p.Topics) >= MaxTopics {
		return false
	}
	topics := make(map[string]*convert.Filter, len(p.Topics)+1)
	maps.Copy(topics, p.Topics)
	topics[topic] = new(filter)
	p.Topics, p.version = topics, time.Now().UnixMilli()
	return true
}

// Heartbeat returns the body that registers the client with a broker. As with RocketMQ's proxy, the
// producer group of a topic has the topic's name.
func (p *Profile) Heartbeat(clientID string) *remoting.HeartbeatData {
	data := &remoting.HeartbeatData{
		ClientID: clientID, ProducerDataSet: []remoting.ProducerData{}, ConsumerDataSet: []remoting.ConsumerData{},
	}
	if p.Group != "" {
		data.ConsumerDataSet = append(data.ConsumerDataSet, remoting.ConsumerData{
			GroupName: p.Group, ConsumeType: p.consumeType(), MessageModel: "CLUSTERING",
			ConsumeFromWhere: "CONSUME_FROM_LAST_OFFSET", SubscriptionDataSet: p.subscriptions(),
		})
		return data
	}
	for topic := range p.Topics {
		data.ProducerDataSet = append(data.ProducerDataSet, remoting.ProducerData{GroupName: topic})
	}
	return data
}

func (p *Profile) consumeType() string {
	if p.Type == v2.ClientType_PUSH_CONSUMER || p.Type == v2.ClientType_LITE_PUSH_CONSUMER {
		return "CONSUME_PASSIVELY"
	}
	return "CONSUME_ACTIVELY"
}

func (p *Profile) subscriptions() []remoting.SubscriptionData {
	list := make([]remoting.SubscriptionData, 0, len(p.Topics))
	for topic, filter := range p.Topics {
		list = append(list, filter.Subscription(topic, p.version))
	}
	return list
}
