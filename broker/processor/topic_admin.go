package processor

import (
	"cmp"
	"encoding/json"
	"errors"
	"strings"

	"github.com/wheelmq/wheelmq/broker/attribute"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/internal/base/rpc"
	"github.com/wheelmq/wheelmq/internal/model/amend"
	"github.com/wheelmq/wheelmq/internal/model/bounded"
	"github.com/wheelmq/wheelmq/internal/model/lightname"
	"github.com/wheelmq/wheelmq/remoting"
)

type (
	topicData interface {
		DeleteTopic(topic string) error
	}
	topicGroups interface {
		// Groups returns the groups that may have a pop retry topic for a topic.
		Groups(topic string) []string
	}
	// TopicRows is a table with rows per topic.
	TopicRows interface {
		DeleteTopic(topic string)
	}
)

// maxQueues limits a topic's queues. Statistics requests allocate a row for each.
const maxQueues = 65_536

// TopicAdmin creates, updates, lists and deletes topics. GET_ALL_TOPIC_CONFIG (21) ignores its paging fields and
// returns every topic.
type TopicAdmin struct {
	Topics *topic.Table
	Data   topicData
	// Rows are the tables that drop their entries for a deleted topic.
	Rows []TopicRows
	// Consumed, if set, lists a topic's groups so that their pop retry topics are deleted with the topic
	// (clearRetryTopicWhenDeleteTopic).
	Consumed topicGroups
	// Leave, if set, reports whether a group's pop retry topic must stay for other groups, and then hides the group's
	// retries in that topic.
	Leave func(group, retryTopic string) (shared bool)
	// Guard, if set, runs the removal of the topic that a request names, and first saves what other services keep in the topic.
	Guard func(topic string, remove func(topic string) error) error
	// Shrunk, if set, is told of a topic that has lost read queues.
	Shrunk func(topic string, queues, before int32)
	// Reserve, if set, checks the edits of a topic's retention and puts them into force.
	Reserve interface {
		Check(edited *topic.Config) error
		Edited(edited *topic.Config) error
	}
	// SaveRows, if set, makes the Rows durable. A successor of the topic must not find the old rows after a kill.
	SaveRows    func() error
	Differences *difference.Set
	AllowMixed  func() bool // enableMixedMessageType; nil means false
}

// Routes returns the request codes and their handlers.
func (a *TopicAdmin) Routes() []remoting.Route {
	const test = "broker/processor/topic_admin_test.go"
	return []remoting.Route{
		{Code: remoting.UpdateAndCreateTopic, Does: remoting.Administers, Class: remoting.Admin, Handler: rpc.Handler(a.update),
			Since: "3.0", Test: test},
		{Code: remoting.UpdateAndCreateTopicList, Does: remoting.Administers, Class: remoting.Admin, Handler: a.updateList,
			Since: "5.2", Test: test},
		{Code: remoting.UpdateAndCreateStaticTopic, Does: remoting.Administers, Class: remoting.Admin, Handler: rpc.Handler(a.update),
			Since: "5.0",
			Test:  "test/mixed/static_test.go"},
		{Code: remoting.GetAllTopicConfig, Does: remoting.Reads, Class: remoting.Admin, Handler: a.all, Since: "3.0", Test: test},
		{Code: remoting.DeleteTopicInBroker, Does: remoting.Administers, Class: remoting.Admin, Handler: rpc.Handler(a.delete),
			Since: "3.0", Test: test},
		{Code: remoting.DeleteTopicInBrokerList, Does: remoting.Administers, Class: remoting.Admin, Handler: a.deleteList,
			Since: "5.5.1", Test: test},
		{Code: remoting.GetSystemTopicListFromBroker, Does: remoting.Reads, Class: remoting.Admin, Handler: a.system,
			Since: "3.0", Test: test},
		{Code: remoting.GetTopicConfig, Does: remoting.Reads, Class: remoting.Admin, Handler: rpc.Handler(a.get), Since: "4.9", Test: test},
	}
}

func (a *TopicAdmin) update(ex *remoting.Exchange, req *remoting.CreateTopicRequest) error {
	attributes, err := attribute.Parse(req.Attributes)
	if err != nil {
		return err
	}
	config := topic.Config{
		TopicName: req.Topic, ReadQueueNums: req.ReadQueueNums, WriteQueueNums: req.WriteQueueNums, Perm: req.Perm,
		TopicFilterType: cmp.Or(req.TopicFilterType, "SINGLE_TAG"), TopicSysFlag: req.TopicSysFlag, Order: req.Order,
		Attributes: attributes,
	}
	if err := a.check(&config); err != nil {
		return err
	}
	if ex.Req.Code == remoting.UpdateAndCreateStaticTopic {
		if err := bounded.Row.Check("the mapping", len(ex.Req.Body)); err != nil {
			return err
		}
		mapping := topic.Mapping{TopicQueueMappingInfo: remoting.TopicQueueMappingInfo{Scope: "__global__"}}
		if err := decodeBody(ex, &mapping); err != nil {
			return err
		}
		if err := a.Topics.UpdateStatic(config, &mapping, req.Force); err != nil {
			return err
		}
		return a.reserve(config)
	}
	var seen amend.Seen[topic.Config]
	if decodeBody(ex, &seen) != nil {
		seen.Config = nil // RocketMQ ignores the body
	}
	return a.put(seen.Config, config)
}

func (a *TopicAdmin) put(seen *topic.Config, configs ...topic.Config) error {
	before := make(map[string]*topic.Config)
	for _, config := range configs {
		before[config.TopicName] = a.Topics.GetString(config.TopicName)
	}
	changed, err := a.Topics.Amend(seen, configs...)
	if err != nil {
		return err
	}
	for _, config := range changed {
		if old := before[config.TopicName]; a.Shrunk != nil && old != nil && config.ReadQueueNums < old.ReadQueueNums {
			a.Shrunk(config.TopicName, config.ReadQueueNums, old.ReadQueueNums)
		}
	}
	if len(configs) > 1 && len(changed) < len(configs) {
		a.Differences.Use(difference.BatchTopicListApplied)
	}
	return a.reserve(configs...)
}

func (a *TopicAdmin) reserve(configs ...topic.Config) (err error) {
	for i := 0; i < len(configs) && a.Reserve != nil; i++ {
		if _, sets := configs[i].Attributes["+"+attribute.ReserveTime]; sets {
			a.Differences.Use(difference.ReserveTimeActs)
		}
		err = errors.Join(err, a.Reserve.Edited(&configs[i]))
	}
	return withOutcome(err, "the reserve.time is in effect, but a restart may revert it; retry after fixing the disk")
}

func (a *TopicAdmin) check(config *topic.Config) error {
	if a.isLightQueue(config.TopicName) {
		return refuseLightAsTopic(config.TopicName, a.Differences)
	}
	if err := topic.ValidateName(config.TopicName); err != nil {
		return err
	}
	if err := a.Topics.CheckChange(config.TopicName); err != nil {
		return err
	}
	if err := bounded.Name.CheckEach("topicFilterType", config.TopicFilterType); err != nil {
		return err
	}
	if n := max(config.ReadQueueNums, config.WriteQueueNums); n > maxQueues || min(config.ReadQueueNums, config.WriteQueueNums) < 0 {
		a.Differences.Use(difference.QueueNumsBounded)
		return remoting.Errorf(remoting.InvalidParameter,
			"topic %s: the numbers of queues must be from 0 to %d", config.TopicName, maxQueues)
	}
	if config.Attributes["+message.type"] == "MIXED" && (a.AllowMixed == nil || !a.AllowMixed()) {
		return remoting.Errorf(remoting.InvalidParameter, "MIXED message type is not supported.")
	}
	if a.Reserve != nil {
		return a.Reserve.Check(config)
	}
	return nil
}

// isLightQueue reports whether a name is that of a light queue. An older store may have an ordinary topic with that prefix.
func (a *TopicAdmin) isLightQueue(name string) bool {
	return lightname.Is(name) && a.Topics.GetString(name) == nil
}

func (a *TopicAdmin) updateList(ex *remoting.Exchange) error {
	var body struct {
		TopicConfigList []json.RawMessage `json:"topicConfigList"`
	}
	if err := decodeBody(ex, &body); err != nil {
		return err
	}
	configs, err := decodeEach(body.TopicConfigList, topic.Default)
	if err != nil {
		return err
	}
	for _, config := range configs {
		if err := a.check(&config); err != nil {
			return err
		}
	}
	return a.put(nil, configs...)
}

func (a *TopicAdmin) delete(ex *remoting.Exchange, req *remoting.DeleteTopicRequest) error {
	return a.deleteAll([]string{req.Topic})
}

func (a *TopicAdmin) deleteList(ex *remoting.Exchange) error {
	var body remoting.DeleteTopicListBody
	if len(ex.Req.Body) > 0 {
		if err := decodeBody(ex, &body); err != nil {
			return err
		}
	}
	if len(body.TopicList) == 0 {
		return remoting.Errorf(remoting.InvalidParameter, "The specified topic list is blank.")
	}
	return a.deleteAll(body.TopicList)
}

// deleteAll deletes topics, or none if one of the names is refused.
func (a *TopicAdmin) deleteAll(names []string) error {
	for _, name := range names {
		if strings.TrimSpace(name) == "" {
			return remoting.Errorf(remoting.InvalidParameter, "The specified topic is blank.")
		}
		if err := a.Topics.CheckChange(name); err != nil {
			return err
		}
	}
	for _, name := range names {
		if err := a.deleteOne(name); err != nil {
			return errors.Join(err, saveRows(a.SaveRows))
		}
	}
	return saveRows(a.SaveRows)
}

func (a *TopicAdmin) deleteOne(name string) error {
	// Delete the retry topics twice: a revived message can recreate one while the topic exists.
	if err := a.removeRetries(name); err != nil {
		return err
	}
	if err := a.removeNamed(name); err != nil {
		return err
	}
	return a.removeRetries(name)
}

func (a *TopicAdmin) removeNamed(name string) error {
	if a.Guard == nil {
		return a.Remove(name)
	}
	return a.Guard(name, a.Remove)
}

func saveRows(save func() error) error {
	if save == nil {
		return nil
	}
	return withOutcome(save(), "the deletion was applied, but a restart may bring its offsets back; retry after fixing the disk")
}

// removeRetries deletes the pop retries of a topic.
func (a *TopicAdmin) removeRetries(topicName string) error {
	if a.Consumed == nil {
		return nil
	}
	for _, group := range a.Consumed.Groups(topicName) {
		for _, name := range popRetryTopics(group, topicName) {
			if a.Leave != nil && a.Leave(group, name) {
				continue
			}
			if err := a.Remove(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// Remove deletes one topic with its rows and its queues.
func (a *TopicAdmin) Remove(name string) error {
	defer a.Topics.Withhold(name)()
	light := a.isLightQueue(name)
	existed, err := a.Topics.Delete(name)
	if !existed && !light {
		return withOutcome(err, "the topic "+name+" is not deleted")
	}
	if err != nil {
		return withOutcome(err, "the topic "+name+" was deleted, but its messages remain, and it may reappear after a restart")
	}
	for _, rows := range a.Rows {
		rows.DeleteTopic(name)
	}
	return withOutcome(a.Data.DeleteTopic(name), "the topic "+name+" was deleted, but its messages remain until cleanUnusedTopic")
}

func (a *TopicAdmin) get(ex *remoting.Exchange, req *remoting.GetTopicConfigRequest) error {
	config := a.Topics.Readable([]byte(req.Topic))
	if config == nil {
		return remoting.Errorf(remoting.TopicNotExist, "No topic in this broker. topic: %s", req.Topic)
	}
	body := struct {
		*topic.Config
		Mapping *topic.Mapping `json:"mappingDetail,omitempty"`
	}{Config: config}
	if logical, _ := ex.Req.Ext.Get("lo"); string(logical) == "true" {
		body.Mapping = a.Topics.Mappings()[req.Topic]
	}
	return encodeBody(ex, &body)
}

func (a *TopicAdmin) all(ex *remoting.Exchange) error {
	wrapper := a.Topics.Wrapper()
	ex.Reply.Ext.Int("totalTopicNum", int64(len(wrapper.TopicConfigTable)))
	return encodeBody(ex, wrapper)
}

func (a *TopicAdmin) system(ex *remoting.Exchange) error {
	return encodeBody(ex, remoting.TopicList{TopicList: a.Topics.SystemNames()})
}
