package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/internal/model/userwire"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// An inventory is what operators have set up on one broker group, and where its consumer groups have offsets.
type inventory struct {
	Broker
	topics    map[string]remoting.TopicConfig // of users; see also dropPlainDerived
	static    map[string]*remoting.TopicQueueMappingDetail
	groups    map[string]remoting.SubscriptionGroupConfig
	forbidden map[string]map[string]int32                       // by group and topic
	modes     map[string]map[string]remoting.MessageRequestMode // by topic and group
	offsets   map[string]map[int32]int64                        // by "topic@group" and queue
	settings  map[string]string

	keepsUsers bool
	users      map[string]userwire.User
	acls       map[string]userwire.ACL // by subject
}

// inventories reads those of some brokers at once.
func (c *Client) inventories(ctx context.Context, brokers []Broker) ([]*inventory, error) {
	list := make([]*inventory, len(brokers))
	err := each(len(brokers), noProgress, func(i int) error {
		list[i] = &inventory{Broker: brokers[i]}
		for _, read := range []func(context.Context, *inventory) error{c.readTopics, c.readConsumers, c.readUsers} {
			if err := read(ctx, list[i]); err != nil {
				return fmt.Errorf("admin: read the tables of %s: %w", brokers[i].Name, err)
			}
		}
		return nil
	})
	if err == nil {
		dropPlainDerived(list)
	}
	return list, err
}

// dropPlainDerived leaves out the retry and dead-letter topics that have no attributes on any broker, because brokers create
// those on demand. An attribute such as reserve.time is an operator's setting, which every broker group needs.
func dropPlainDerived(list []*inventory) {
	configured := make(map[string]bool)
	for _, v := range list {
		for name, topic := range v.topics {
			if len(topic.Attributes) > 0 {
				configured[name] = true
			}
		}
	}
	for _, v := range list {
		maps.DeleteFunc(v.topics, func(name string, _ remoting.TopicConfig) bool { return message.IsDerived(name) && !configured[name] })
	}
}

func (c *Client) readTopics(ctx context.Context, v *inventory) (err error) {
	if v.settings, err = c.Config(ctx, v.Broker); err != nil {
		return err
	}
	all, system, err := c.topicTable(ctx, v.Broker)
	v.topics, v.static = all.TopicConfigTable, all.TopicQueueMappingDetailMap
	maps.DeleteFunc(v.topics, func(name string, _ remoting.TopicConfig) bool {
		return KindOf(name, system) == KindSystem
	})
	return err
}

func (c *Client) readConsumers(ctx context.Context, v *inventory) error {
	var groups remoting.SubscriptionGroupWrapper
	if err := c.read(ctx, v.Addr, remoting.GetAllSubscriptionGroupConfig, nil, &groups); err != nil {
		return err
	}
	v.groups, v.forbidden = groups.SubscriptionGroupTable, groups.ForbiddenTable
	maps.DeleteFunc(v.groups, func(name string, _ remoting.SubscriptionGroupConfig) bool { return builtIn[name] })
	var modes remoting.MessageRequestModes
	err := c.read(ctx, v.Addr, remoting.GetAllMessageRequestMode, nil, &modes)
	if unless(err, remoting.RequestCodeNotSupported) != nil {
		return err
	}
	var offsets struct {
		Table map[string]map[int32]int64 `json:"offsetTable"`
	}
	err = c.read(ctx, v.Addr, remoting.GetAllConsumerOffset, nil, &offsets)
	v.modes, v.offsets = modes.Table, offsets.Table
	return err
}

func (c *Client) readUsers(ctx context.Context, v *inventory) error {
	var users []userwire.User
	var acls []userwire.ACL
	err := c.read(ctx, v.Addr, remoting.AuthListUser, nil, &users)
	if hasCode(err, remoting.SystemError, remoting.RequestCodeNotSupported) && v.settings["authenticationEnabled"] != "true" {
		return nil // the broker keeps no users
	}
	if err == nil {
		err = c.read(ctx, v.Addr, remoting.AuthListACL, nil, &acls)
	}
	v.keepsUsers = true
	v.users, v.acls = make(map[string]userwire.User), make(map[string]userwire.ACL)
	for _, u := range users {
		v.users[u.Username] = u
	}
	for _, a := range acls {
		slices.SortFunc(a.Policies, func(a, b userwire.Policy) int { return cmp.Compare(a.PolicyType, b.PolicyType) })
		for _, p := range a.Policies {
			slices.SortStableFunc(p.Entries, func(a, b userwire.Entry) int { return cmp.Compare(a.Resource, b.Resource) })
		}
		v.acls[a.Subject] = a
	}
	return err
}

// Kinds of the items of a broker group.
const (
	itemSetting = "setting"
	itemUser    = "user"
	itemACL     = "ACL"
	itemGroup   = "group"
	itemTopic   = "topic"
	itemOffsets = "offsets"
	itemMode    = "request mode"
	itemBan     = "reading ban"
)

// sharedSettings are the keys that clients notice if the groups of a cluster disagree on them.
var sharedSettings = []string{
	"authenticationEnabled", "authorizationEnabled", "aclEnable", "profile", "brokerPermission",
	"autoCreateTopicEnable", "autoCreateSubscriptionGroup", "maxMessageSize", "fileReservedTime", "flushDiskType",
	"messageDelayLevel", "timerWheelEnable", "timerMaxDelaySec", "timerPrecisionMs", "recallMessageEnable",
	"enablePropertyFilter", "enableMixedMessageType", "enableRetryTopicV2", "defaultMessageRequestMode",
	"transactionTimeOut", "transactionCheckInterval", "transactionCheckMax", "rejectTransactionMessage",
}

// An Item is one thing that a broker group has.
type Item struct {
	Kind string `json:"kind"` // setting, user, ACL, group, topic, request mode, reading ban or offsets
	Name string `json:"name"`
}

// items returns the properties of each item.
func (v *inventory) items() map[Item]map[string]string {
	items := make(map[Item]map[string]string)
	for _, key := range sharedSettings {
		if value, known := v.settings[key]; known {
			items[Item{itemSetting, key}] = map[string]string{"value": value}
		}
	}
	for name, t := range v.topics {
		if v.static[name] == nil { // each group has its own part of a static topic
			items[Item{itemTopic, name}] = propertiesOf(t)
		}
	}
	for name, g := range v.groups {
		g.SubscriptionDataSet = nil
		items[Item{itemGroup, name}] = propertiesOf(g)
	}
	for group, topics := range v.forbidden {
		for topic, bits := range topics {
			items[Item{itemBan, topic + "@" + group}] = map[string]string{"bits": fmt.Sprint(bits)}
		}
	}
	for topic, groups := range v.modes {
		for group, mode := range groups {
			items[Item{itemMode, topic + "@" + group}] = propertiesOf(mode)
		}
	}
	for name, u := range v.users {
		items[Item{itemUser, name}] = propertiesOf(u)
	}
	for subject, a := range v.acls {
		items[Item{itemACL, subject}] = propertiesOf(a)
	}
	return items
}

// propertiesOf returns the JSON members of a struct as text, without empty ones.
func propertiesOf(value any) map[string]string {
	var members map[string]json.RawMessage
	_ = json.Unmarshal(jsonBody(value), &members) // plain data cannot fail
	properties := make(map[string]string)
	for name, member := range members {
		if text := strings.Trim(string(member), `"`); text != "{}" && text != "null" {
			properties[name] = text
		}
	}
	return properties
}
