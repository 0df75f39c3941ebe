package broker

import (
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/broker/internal/consume/lag"
	"github.com/wheelmq/wheelmq/broker/internal/diagnose/outcome"
	"github.com/wheelmq/wheelmq/internal/model/breakdown"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store"
)

func (b *Broker) newOutcomeWatcher() *outcome.Watcher {
	return &outcome.Watcher{
		Meter: outcome.Meter{
			Store: b.store, Topics: b.topics, Offsets: b.offsets, Clients: b.clients, Stats: b.stats,
			Expired: b.expiry.Count, Closed: b.closedToConsumers,
			IsLane: func(group string) bool { return b.lanes.BaseOf(group) != "" },
			FirstWanted: func(group string, q *store.ConsumeQueue, from int64) int64 {
				return b.cluster.left().FirstWanted(group, q, from)
			},
		},
		Groups: b.groups, BrokerName: b.opts.Config.BrokerName, UserTopics: b.userTopics, Cleared: b.clearedBelow.Load,
	}
}

func (b *Broker) userTopics() (names []string) {
	system := b.topics.SystemNames()
	for _, config := range b.topics.All() {
		if topicname.IsUser(config.TopicName, system) {
			names = append(names, config.TopicName)
		}
	}
	return names
}

// breakdown implements processor.ConsumeStats.Breakdown.
func (b *Broker) breakdown(group string, progress map[string][]lag.Queue, whole bool) breakdown.Table {
	pending := b.delayedIn(slices.AppendSeq([]string{message.PrefixRetry + group}, maps.Keys(progress)))
	table := b.sampler.Outcomes.Breakdown(group, progress, pending, whole)
	discarded := b.halves.DiscardedByTopic()
	for i := range table {
		table[i].Discarded = discarded[table[i].Topic]
	}
	return table
}

// EndBackoffs redelivers a group's popped messages that wait for a retry; see pop.Service.EndBackoffs.
func (b *Broker) EndBackoffs(group string, extended bool) (ended, skipped int64, err error) {
	return b.pops.EndBackoffs(group, extended)
}
