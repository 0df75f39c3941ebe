package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/broker/subscription"
	"github.com/wheelmq/wheelmq/internal/model/finding"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// Group is one consumer group over all brokers.
type Group struct {
	Name    string   `json:"name"`
	Members []Member `json:"members"`
	// These come from heartbeats and are empty while no member is online.
	ConsumeType   string         `json:"consumeType,omitempty"`  // CONSUME_PASSIVELY, CONSUME_ACTIVELY, CONSUME_POP
	MessageModel  string         `json:"messageModel,omitempty"` // CLUSTERING, BROADCASTING
	Subscriptions []Subscription `json:"subscriptions"`
	Consuming     bool           `json:"consuming"` // false if an operator disabled it
	Orderly       bool           `json:"orderly"`
	MaxRetries    int32          `json:"maxRetries"`
	Lag           int64          `json:"lag"`      // unconsumed messages
	InFlight      int64          `json:"inFlight"` // the part of Lag that members have received
	// Delayed is as in GroupLag.
	Delayed map[string]int64 `json:"delayed,omitempty"`
	Dead    int64            `json:"dead"`           // dead letters
	Lite    *LiteBinding     `json:"lite,omitempty"` // nil unless it is a lite group
	Pace    *Pace            `json:"pace,omitempty"` // nil without a limit or a pause
	// Refused is as in GroupLag.
	Refused *finding.Finding `json:"refused,omitempty"`
	Pops    bool             `json:"pops,omitempty"` // the members share the queues, whatever their ConsumeType

	// RetryLimitEnforced means that MaxRetries overrides the limits of remoting push consumers.
	RetryLimitEnforced bool `json:"retryLimitEnforced,omitempty"`

	RetryDelays string              `json:"retryDelays,omitempty"` // for people; empty for the default policy
	Attributes  []attribute.Setting `json:"attributes,omitempty"`
	// Lanes is for the result of Client.Lanes, which a caller may add.
	Lanes []Lane `json:"lanes,omitempty"`
	// FormerMembers is for the result of Client.FormerMembers, which a caller may add.
	FormerMembers []remoting.FormerMember `json:"formerMembers,omitempty"`
}

// ClientsLimitRetries reports whether the group's online members are remoting push consumers whose own retry limits apply.
func (g Group) ClientsLimitRetries() bool {
	return g.ConsumeType == "CONSUME_PASSIVELY" && g.MessageModel == "CLUSTERING" && !g.Pops && !g.RetryLimitEnforced
}

// LiteBinding says which lite topics a lite group reads.
type LiteBinding struct {
	Parent    string `json:"topic"`
	Exclusive bool   `json:"exclusive"` // a lite topic goes only to its last subscriber
	Wildcard  bool   `json:"wildcard"`  // the members share all lite topics of the parent
}

// Member is a client of a group.
type Member struct {
	ClientID string `json:"clientId"`
	Addr     string `json:"addr"`
	Language string `json:"language"`
	// Own is set if the members differ. Otherwise, the group's fields apply to this member.
	Own *MemberSettings `json:"own,omitempty"`
}

// MemberSettings is what one member has announced in its heartbeats.
type MemberSettings struct {
	ConsumeType   string         `json:"consumeType"`
	MessageModel  string         `json:"messageModel"`
	Subscriptions []Subscription `json:"subscriptions"`
}

func memberSettings(data *remoting.ConsumerData) *MemberSettings {
	if data == nil {
		return nil
	}
	own := &MemberSettings{ConsumeType: data.ConsumeType, MessageModel: data.MessageModel, Subscriptions: []Subscription{}}
	for _, s := range data.SubscriptionDataSet {
		own.Subscriptions = append(own.Subscriptions, Subscription{Topic: s.Topic, Type: s.ExpressionType, Text: s.SubString})
	}
	return own
}

// Subscription is a group's filter for a topic.
type Subscription struct {
	Topic string `json:"topic"`
	Type  string `json:"type"` // TAG or SQL92
	Text  string `json:"expression"`
}

// Groups lists the consumer groups by name, without built-in groups that have no members. show reports progress.
func (c *Client) Groups(ctx context.Context, show func(done, total int64)) ([]Group, error) {
	configs, brokers, err := c.allGroupConfigs(ctx)
	if err != nil {
		return nil, err
	}
	names := slices.Sorted(maps.Keys(configs))
	list := make([]Group, len(names))
	err = each(len(names), show, func(i int) (err error) {
		list[i], _, err = c.group(ctx, brokers, configs[names[i]])
		return err
	})
	return slices.DeleteFunc(list, func(g Group) bool { return builtIn[g.Name] && len(g.Members) == 0 }), err
}

// builtIn are the groups that every broker creates.
var builtIn = map[string]bool{
	toolsGroup: true, "FILTERSRV_CONSUMER": true, "SELF_TEST_C_GROUP": true, "CID_ONS-HTTP-PROXY": true,
	"CID_ONSAPI_PULL": true, "CID_ONSAPI_PERMISSION": true, "CID_ONSAPI_OWNER": true, "CID_RMQ_SYS_TRANS": true,
	"CID_SYS_RMQ_TRANS": true, "__MONITOR_CONSUMER": true,
}

// Group returns one group. It wraps ErrNotFound if no broker knows it.
func (c *Client) Group(ctx context.Context, name string) (Group, error) {
	g, _, err := c.GroupAndLag(ctx, name)
	return g, err
}

// GroupAndLag returns Group and Lag, for the cost of the first.
func (c *Client) GroupAndLag(ctx context.Context, name string) (Group, GroupLag, error) {
	return c.GroupReader(ctx)(name)
}

// GroupReader returns GroupAndLag for many calls. It fetches the brokers' tables of groups only once.
func (c *Client) GroupReader(ctx context.Context) func(name string) (Group, GroupLag, error) {
	var brokers []Broker
	tables := sync.OnceValues(func() (configs map[string]*groupConfig, err error) {
		configs, brokers, err = c.allGroupConfigs(ctx)
		return configs, err
	})
	return func(name string) (Group, GroupLag, error) {
		configs, err := tables()
		if err != nil {
			return Group{}, GroupLag{}, err
		}
		config, ok := configs[name]
		if !ok {
			return Group{}, GroupLag{}, fmt.Errorf("admin: group %q: %w", name, ErrNotFound)
		}
		return c.group(ctx, brokers, config)
	}
}

// GroupNames lists the names of the groups that are not built in.
func (c *Client) GroupNames(ctx context.Context) ([]string, error) {
	configs, _, err := c.allGroupConfigs(ctx)
	maps.DeleteFunc(configs, func(name string, _ *groupConfig) bool { return builtIn[name] })
	return slices.Sorted(maps.Keys(configs)), err
}

// groupConfig is a group as the last broker has it, with the attributes of all.
type groupConfig struct {
	remoting.SubscriptionGroupConfig
	attributes attribute.ByBroker
}

// allGroupConfigs returns the consumer groups of the whole cluster, and the masters.
func (c *Client) allGroupConfigs(ctx context.Context) (configs map[string]*groupConfig, brokers []Broker, err error) {
	if brokers, err = c.anyBroker(ctx); err == nil {
		configs, err = c.groupConfigs(ctx, brokers)
	}
	return configs, brokers, err
}

// groupConfigs asks every broker for its groups (GET_ALL_SUBSCRIPTIONGROUP_CONFIG, 201).
func (c *Client) groupConfigs(ctx context.Context, brokers []Broker) (map[string]*groupConfig, error) {
	all := make(map[string]*groupConfig)
	for _, b := range brokers {
		var got remoting.SubscriptionGroupWrapper
		if err := c.read(ctx, b.Addr, remoting.GetAllSubscriptionGroupConfig, nil, &got); err != nil {
			return nil, err
		}
		for name, config := range got.SubscriptionGroupTable {
			if all[name] == nil {
				all[name] = &groupConfig{attributes: make(attribute.ByBroker)}
			}
			all[name].SubscriptionGroupConfig = config
			all[name].attributes[b.Name] = config.Attributes
		}
	}
	return all, nil
}

func (c *Client) group(ctx context.Context, brokers []Broker, config *groupConfig) (Group, GroupLag, error) {
	g := Group{
		Name: config.GroupName, Consuming: config.ConsumeEnable, Orderly: config.ConsumeMessageOrderly, MaxRetries: config.RetryMaxTimes,
		RetryDelays: retryDelaysText(config.GroupRetryPolicy), RetryLimitEnforced: subscription.EnforcesRetryLimit(&config.SubscriptionGroupConfig),
		Members: []Member{}, Subscriptions: []Subscription{}, Attributes: config.attributes.Settings(),
	}
	if lite := subscription.LiteOf(&config.SubscriptionGroupConfig); lite.Parent != "" {
		g.Lite = &LiteBinding{Parent: lite.Parent, Exclusive: lite.Exclusive, Wildcard: lite.Wildcard}
	}
	lag, err := c.lagAt(ctx, brokers, g.Name)
	if err != nil {
		return g, lag, err
	}
	for _, b := range brokers {
		if err := c.addMembers(ctx, b, &g); err != nil {
			return g, lag, err
		}
		queues, err := c.queuesOf(ctx, b, message.PrefixDLQ+g.Name)
		if unless(err, remoting.TopicNotExist) != nil {
			return g, lag, err
		}
		for _, q := range queues {
			g.Dead += q.Max - q.Min
		}
	}
	g.Lag = lag.Lag
	g.InFlight = lag.InFlight
	g.Delayed = lag.Delayed
	g.Pace, g.Refused = lag.Pace, lag.Refused
	g.Pops = g.MessageModel == "CLUSTERING" && slices.ContainsFunc(lag.Queues, func(q QueueLag) bool { return q.Shared })
	return g, lag, nil
}

// addMembers adds the members connected to a broker (GET_CONSUMER_CONNECTION_LIST, 203).
func (c *Client) addMembers(ctx context.Context, b Broker, g *Group) error {
	var got remoting.ConsumerConnection
	err := c.read(ctx, b.Addr, remoting.GetConsumerConnectionList, &remoting.GetConsumerConnectionListRequest{ConsumerGroup: g.Name}, &got)
	if err != nil {
		return unless(err, remoting.ConsumerNotOnline)
	}
	g.Members = mergeMembers(g.Members, got.ConnectionSet)
	g.ConsumeType, g.MessageModel = got.ConsumeType, got.MessageModel
	for _, topic := range slices.Sorted(maps.Keys(got.SubscriptionTable)) {
		s := got.SubscriptionTable[topic]
		g.Subscriptions = append(g.Subscriptions, Subscription{Topic: topic, Type: s.ExpressionType, Text: s.SubString})
	}
	g.Subscriptions = distinct(g.Subscriptions, func(s Subscription) string { return s.Topic })
	return nil
}

// mergeMembers adds the connections of one broker. A process connects to every broker, so its client ID is listed once,
// unless a broker has found several processes behind that ID.
func mergeMembers(members []Member, conns []remoting.Connection) []Member {
	listed, duplicate := make(map[string]bool), make(map[string]bool)
	for _, c := range conns {
		duplicate[c.ClientID] = duplicate[c.ClientID] || c.Duplicate
	}
	members = slices.DeleteFunc(members, func(m Member) bool { return duplicate[m.ClientID] })
	for _, m := range members {
		listed[m.ClientID] = true
	}
	for _, c := range conns {
		if c.Duplicate || (!listed[c.ClientID] && !duplicate[c.ClientID]) {
			members = append(members, Member{ClientID: c.ClientID, Addr: c.ClientAddr, Language: c.Language, Own: memberSettings(c.Own)})
			listed[c.ClientID] = true
		}
	}
	return members
}

// distinct keeps the first item of each name.
func distinct[T any](items []T, name func(T) string) []T {
	seen := make(map[string]bool, len(items))
	return slices.DeleteFunc(items, func(item T) bool {
		repeated := seen[name(item)]
		seen[name(item)] = true
		return repeated
	})
}
