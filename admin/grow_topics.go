package admin

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/wheelmq/wheelmq/remoting"
)

func (g *Growth) planTopics(ctx context.Context, model *inventory, opts GrowOptions) error {
	readers, banned := make(map[string][]string), make(map[string][]string) // groups by topic
	for _, key := range slices.Sorted(maps.Keys(model.offsets)) {
		topic, group, _ := strings.Cut(key, "@")
		if _, exists := model.groups[group]; exists {
			readers[topic] = append(readers[topic], group)
		}
	}
	for _, group := range slices.Sorted(maps.Keys(model.forbidden)) {
		for _, topic := range lacking(model.forbidden[group], g.target.forbidden[group]) {
			banned[topic] = append(banned[topic], group)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(model.topics)) {
		topic := model.topics[name]
		own, exists := g.target.topics[name]
		closed, err := g.isUnfinished(ctx, topic)
		if err != nil {
			return err
		}
		if why := whySkipped(model, topic, readers[name], opts); why != "" && (!exists || closed) {
			g.Skipped = append(g.Skipped, Difference{Item{itemTopic, name}, why})
			continue
		}
		if model.static[name] != nil {
			continue
		}
		if !exists {
			own, closed = topic, topic.Perm&permWrite != 0
			g.createClosed(topic)
		}
		if closed {
			request := topic.ChangeRequest(0, "")
			g.request(stageOpening, Item{itemTopic, name}, remoting.UpdateAndCreateTopic, &request, nil)
		}
		g.planOffsets(own, readers[name])
		g.planRules(model, name, banned[name])
	}
	return nil
}

// whySkipped returns why a topic gets no queues on the growing group, or "".
func whySkipped(model *inventory, topic remoting.TopicConfig, readers []string, opts GrowOptions) string {
	orderly := slices.ContainsFunc(readers, func(group string) bool { return model.groups[group].ConsumeMessageOrderly })
	switch {
	case slices.Contains(opts.Skip, topic.TopicName):
		return "is skipped as asked"
	case model.static[topic.TopicName] != nil:
		return "is static: move its queues with mqadmin remappingStaticTopic"
	case !opts.Ordered && (orderly || topic.Order || topic.Attributes["message.type"] == "FIFO"):
		return "is ordered, and more queues would move its keys: stop its producers, let its consumers finish, then pass --ordered"
	}
	return ""
}

// isUnfinished reports whether an interrupted run has left a topic closed to producers and empty.
func (g *Growth) isUnfinished(ctx context.Context, model remoting.TopicConfig) (bool, error) {
	own, exists := g.target.topics[model.TopicName]
	if !exists || own.Perm == model.Perm || own.Perm != model.Perm&^permWrite {
		return false, nil
	}
	queues, err := g.client.queuesOf(ctx, g.target.Broker, model.TopicName)
	return !slices.ContainsFunc(queues, func(q Queue) bool { return q.Max > 0 }), err
}

// createClosed creates a topic that takes no messages yet.
func (g *Growth) createClosed(topic remoting.TopicConfig) {
	request := topic.ChangeRequest(0, "")
	var attributes []string
	for _, key := range slices.Sorted(maps.Keys(topic.Attributes)) {
		attributes = append(attributes, "+"+key+"="+topic.Attributes[key])
	}
	request.Perm, request.Attributes = topic.Perm&^permWrite, strings.Join(attributes, ",")
	g.request(stageTopics, Item{itemTopic, topic.TopicName}, remoting.UpdateAndCreateTopic, &request, nil)
}

// planOffsets starts the groups that read a topic elsewhere at the first message of its queues here. A consumer without
// an offset may start at the end, and would skip what was sent before it found the queue.
func (g *Growth) planOffsets(topic remoting.TopicConfig, readers []string) {
	for _, group := range readers {
		key := topic.TopicName + "@" + group
		for queue := range topic.ReadQueueNums {
			if _, committed := g.target.offsets[key][queue]; !committed {
				g.request(stageConsumers, Item{itemOffsets, key}, remoting.UpdateConsumerOffset, &remoting.UpdateConsumerOffsetRequest{
					ConsumerGroup: []byte(group), Topic: []byte(topic.TopicName), QueueID: queue,
				}, nil)
			}
		}
	}
}

// planRules copies how groups consume a topic, and which may not.
func (g *Growth) planRules(model *inventory, topic string, banned []string) {
	for _, group := range lacking(model.modes[topic], g.target.modes[topic]) {
		g.request(stageConsumers, Item{itemMode, topic + "@" + group}, remoting.SetMessageRequestMode, nil, model.modes[topic][group])
	}
	for _, group := range banned {
		g.request(stageConsumers, Item{itemBan, topic + "@" + group}, remoting.UpdateAndGetGroupForbidden,
			&remoting.UpdateAndGetGroupForbiddenRequest{Group: group, Topic: topic, Readable: "false"}, nil)
	}
}
