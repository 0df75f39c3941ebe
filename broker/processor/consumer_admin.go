package processor

import (
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/broker/client"
	"github.com/wheelmq/wheelmq/broker/internal/consume/lite"
	"github.com/wheelmq/wheelmq/broker/internal/consume/pace"
	"github.com/wheelmq/wheelmq/broker/offset"
	"github.com/wheelmq/wheelmq/broker/staleoffsets"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/remoting"
)

// onlineGroups finds a group that has members, or nil.
type onlineGroups interface {
	Group(name []byte) *client.ConsumerGroup
}

// ConsumerAdmin serves the queries about the members, connections and subscriptions of groups.
type ConsumerAdmin struct {
	BrokerAddr  string
	Clients     *client.Registry
	Offsets     *offset.Table
	Differences *difference.Set
	Rewound     *staleoffsets.Table // nil unless a test has replaced the store
	Cleared     *staleoffsets.Table // nil except on a test server
	Lite        *lite.Service       // may be nil
	Pace        *pace.Service       // may be nil
}

// Routes returns the request codes and their handlers.
func (c *ConsumerAdmin) Routes() []remoting.Route {
	const test = "broker/processor/consumer_admin_test.go"
	return []remoting.Route{
		{Code: remoting.GetConsumerListByGroup, Does: remoting.Reads, Class: remoting.Inline, Handler: rpc.Handler(c.members),
			Since: "3.0", Test: test},
		{Code: remoting.GetConsumerConnectionList, Does: remoting.Reads, Class: remoting.Admin,
			Handler: rpc.Handler(c.consumerConnections), Since: "3.0", Test: test},
		{Code: remoting.GetProducerConnectionList, Does: remoting.Reads, Class: remoting.Admin,
			Handler: rpc.Handler(c.producerConnections), Since: "3.0", Test: test},
		{Code: remoting.GetAllProducerInfo, Does: remoting.Reads, Class: remoting.Admin, Handler: c.producers, Since: "5.0",
			Test: test},
		{Code: remoting.QuerySubscriptionByConsumer, Does: remoting.Reads, Class: remoting.Admin, Handler: rpc.Handler(c.subscription),
			Since: "4.9", Test: test},
		{Code: remoting.QueryTopicConsumeByWho, Does: remoting.Reads, Class: remoting.Admin, Handler: rpc.Handler(c.groupsOfTopic),
			Since: "3.0", Test: test},
		{Code: remoting.QueryTopicsByConsumer, Does: remoting.Reads, Class: remoting.Admin, Handler: rpc.Handler(c.topicsOfGroup),
			Since: "4.4", Test: test},
	}
}

// members returns the client ids for rebalancing. On code 1 the Java client asks again; the Go client releases all
// its queues.
func (c *ConsumerAdmin) members(ex *remoting.Exchange, req *remoting.GetConsumerListByGroupRequest) error {
	if c.excludesAfterTestReset(ex.Conn, req.ConsumerGroup) {
		// The Java client keeps its queues if the list is empty.
		return encodeBody(ex, &remoting.ConsumerListBody{ConsumerIDList: []string{"wheelmq@reset"}})
	}
	// A Go consumer that is moved back sleeps for 10 s and then forgets its queue. If it has released and retaken the queue
	// in between, it reads it twice from then on. So it gets no list that lacks it only because its heartbeat is still to come.
	if ex.IgnoresErrors() && c.Offsets.Guard().ClientsReturning() && c.Clients.Process(req.ConsumerGroup, ex.Conn.ID()) == 0 {
		return ex.Refuse(remoting.Errorf(remoting.ServiceNotAvailable, "this client has sent no heartbeat since the rewind"))
	}
	ex.Reply.Ext.Open()
	ids, expected := c.memberIDs(ex.Conn.ID(), req.ConsumerGroup)
	if len(ids) == 0 {
		return remoting.Errorf(remoting.SystemError, "no consumer for this group, %s", req.ConsumerGroup)
	}
	if expected {
		c.Differences.Use(difference.MembersOverRestart)
	}
	return encodeBody(ex, &remoting.ConsumerListBody{ConsumerIDList: c.Pace.Sharing(req.ConsumerGroup, ids)})
}

// memberIDs returns the member list for a connection, and whether it relies on MembersOverRestart.
func (c *ConsumerAdmin) memberIDs(conn uint64, group string) (ids []string, overRestart bool) {
	if ids, kept := c.membersAfterTestReset(conn, group); kept {
		return ids, false
	}
	return c.Clients.ClientIDs([]byte(group), c.Differences.On(difference.MembersOverRestart))
}

func (c *ConsumerAdmin) consumerConnections(ex *remoting.Exchange, req *remoting.GetConsumerConnectionListRequest) error {
	if _, former := ex.Req.Ext.Get(remoting.FieldFormer); former {
		return encodeBody(ex, &remoting.FormerMembers{Members: c.Clients.FormerMembers(req.ConsumerGroup)})
	}
	group := c.Clients.Group([]byte(req.ConsumerGroup))
	if group == nil {
		return remoting.Errorf(remoting.ConsumerNotOnline, "the consumer group[%s] not online", req.ConsumerGroup)
	}
	body := remoting.ConsumerConnection{
		ConnectionSet: connections(group.Members), ConsumeType: group.ConsumeType,
		MessageModel: group.MessageModel, ConsumeFromWhere: group.ConsumeFromWhere,
		SubscriptionTable: make(map[string]remoting.SubscriptionData),
	}
	duplicates := make(map[uint64]bool)
	for _, m := range c.Clients.Duplicates(group.Name) {
		duplicates[m.Conn.ID()] = true
	}
	for i, m := range group.Members {
		body.ConnectionSet[i].Duplicate = duplicates[m.Conn.ID()]
	}
	if !group.Uniform() {
		addOwnSettings(body.ConnectionSet, group)
	}
	for _, s := range group.Subscriptions() {
		body.SubscriptionTable[s.Topic] = subscriptionData(s)
	}
	return encodeBody(ex, &body)
}

// addOwnSettings adds each member's subscriptions to its connection, as far as they safely fit into a frame.
func addOwnSettings(conns []remoting.Connection, group *client.ConsumerGroup) {
	const fieldBytes = 150 // the JSON of an empty subscription
	room := remoting.MaxFrameLength / 8
	for i, m := range group.Settings() {
		own := &remoting.ConsumerData{GroupName: group.Name, ConsumeType: m.ConsumeType, MessageModel: m.MessageModel}
		for _, name := range slices.Sorted(maps.Keys(m.Subscriptions)) {
			s := m.Subscriptions[name]
			own.SubscriptionDataSet = append(own.SubscriptionDataSet,
				remoting.SubscriptionData{Topic: name, ExpressionType: s.ExpressionType, SubString: s.Expression})
			room -= fieldBytes + len(name) + len(s.Expression)
		}
		if room < 0 {
			return
		}
		conns[i].Own = own
	}
}

// subscriptionData converts a subscription. It uses empty sets because clients do not expect null.
func subscriptionData(s *client.Subscription) remoting.SubscriptionData {
	data := remoting.SubscriptionData{
		Topic: s.Topic, SubString: s.Expression, SubVersion: s.Version, ExpressionType: s.ExpressionType,
		TagsSet: append([]string{}, s.Tags...), CodeSet: []any{}, ClassFilterMode: s.ClassFilterMode,
	}
	for _, code := range s.Codes {
		data.CodeSet = append(data.CodeSet, code)
	}
	return data
}

func (c *ConsumerAdmin) producerConnections(ex *remoting.Exchange, req *remoting.GetProducerConnectionListRequest) error {
	members := c.Clients.Producers(req.ProducerGroup)
	if members == nil {
		return remoting.Errorf(remoting.SystemError, "the producer group[%s] not exist", req.ProducerGroup)
	}
	return encodeBody(ex, &remoting.ProducerConnection{ConnectionSet: connections(members)})
}

func connections(members []client.Member) []remoting.Connection {
	list := make([]remoting.Connection, 0, len(members))
	for _, m := range members {
		list = append(list, remoting.Connection{
			ClientID: m.ClientID, ClientAddr: m.Conn.RemoteAddr().String(), Language: m.Language.String(), Version: m.Version,
		})
	}
	return list
}

// groupList is the body of QUERY_TOPIC_CONSUME_BY_WHO.
type groupList struct {
	GroupList []string `json:"groupList"`
}

func (c *ConsumerAdmin) groupsOfTopic(ex *remoting.Exchange, req *remoting.TopicRequest) error {
	groups := append(c.Clients.Groups(req.Topic), c.Offsets.Groups(req.Topic)...)
	if c.Lite != nil {
		for _, bound := range c.Lite.BoundTo(req.Topic) {
			groups = append(groups, bound.GroupName)
		}
	}
	slices.Sort(groups)
	return encodeBody(ex, &groupList{GroupList: slices.Compact(groups)})
}

func (c *ConsumerAdmin) topicsOfGroup(ex *remoting.Exchange, req *remoting.GetSubscriptionGroupRequest) error {
	topics := c.Offsets.Topics(req.Group)
	if parent := c.Lite.Parent(req.Group); parent != "" && !slices.Contains(topics, parent) {
		topics = append(topics, parent)
	}
	return encodeBody(ex, &remoting.TopicList{BrokerAddr: c.BrokerAddr, TopicList: topics})
}

// producerTable is the body of GET_ALL_PRODUCER_INFO, by group.
type producerTable struct {
	Data map[string][]producerInfo `json:"data"`
}

type producerInfo struct {
	ClientID            string `json:"clientId"`
	Language            string `json:"language"`
	LastUpdateTimestamp int64  `json:"lastUpdateTimestamp"` // ms, wall clock
	RemoteIP            string `json:"remoteIP"`            // with a leading slash, as Java prints addresses
	Version             int32  `json:"version"`
}

func (c *ConsumerAdmin) producers(ex *remoting.Exchange) error {
	table := producerTable{Data: make(map[string][]producerInfo)}
	for group, members := range c.Clients.AllProducers() {
		for _, m := range members {
			table.Data[group] = append(table.Data[group], producerInfo{
				ClientID: m.ClientID, Language: m.Language.String(), LastUpdateTimestamp: m.LastUpdate,
				RemoteIP: "/" + m.Conn.RemoteAddr().String(), Version: m.Version,
			})
		}
	}
	return encodeBody(ex, &table)
}

// groupSubscription is the body of QUERY_SUBSCRIPTION_BY_CONSUMER.
type groupSubscription struct {
	Group            string                     `json:"group"`
	SubscriptionData *remoting.SubscriptionData `json:"subscriptionData,omitempty"`
	Topic            string                     `json:"topic"`
}

// subscription returns an online group's subscription to a topic. A missing one is not an error.
func (c *ConsumerAdmin) subscription(ex *remoting.Exchange, req *remoting.QuerySubscriptionByConsumerRequest) error {
	return encodeBody(ex, &groupSubscription{
		Group: req.Group, Topic: req.Topic, SubscriptionData: subscribedTo(c.Clients, req.Group, req.Topic),
	})
}

// subscribedTo returns an online group's subscription to a topic, or nil.
func subscribedTo(clients onlineGroups, group, topicName string) *remoting.SubscriptionData {
	online := clients.Group([]byte(group))
	if online == nil {
		return nil
	}
	s := online.Subscription([]byte(topicName))
	if s == nil {
		return nil
	}
	return new(subscriptionData(s))
}
