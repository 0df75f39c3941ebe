package broker

import (
	"slices"

	"github.com/wheelmq/wheelmq/broker/internal/diagnose"
	"github.com/wheelmq/wheelmq/broker/internal/upkeep/space"
	"github.com/wheelmq/wheelmq/broker/slavesync"
	"github.com/wheelmq/wheelmq/broker/topic"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/model/diskuse"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/metrics"
)

func (b *Broker) assembleSpace() error {
	o := b.opts
	opts := space.Options{
		Store: b.store, Left: b.newLeft(), Config: b.tables(), Standby: b.Standby, Clock: o.Clock, WireClock: o.WireClock,
		Log:         o.Log.WithField("part", "space"),
		MayHaveLeft: func(group, name string) bool { return b.checkLeaving(group, name) == nil },
		PinLasts:    b.timerPinLasts,
		Lite: func(name string) bool {
			t := b.topics.GetString(name)
			return t != nil && topic.IsLite(t)
		},
	}
	if o.Memory == nil {
		opts.Dir = o.Config.StorePathRootDir
	}
	s := space.New(opts)
	b.space = s
	b.add(service{
		name: "space", start: s.Start, close: s.Close, save: s.Save, findings: s.Findings, topics: s, groups: s,
		parts:  []slavesync.Part{{Name: "unread", Version: s.Changes, Export: s.Export, Import: s.Import}},
		follow: func(_, _ *config.Config) { s.Wake() },
	})
	return metrics.Register(o.Metrics, "space", s.Table())
}

func (b *Broker) beforeExpiry(setting string, below func(topic string) int64) {
	if b.space != nil {
		b.space.Count(setting, below)
	}
}

// AcceptLoss ends the report of the unread messages that a group has lost to retention, and returns their number.
func (b *Broker) AcceptLoss(group string) int64 { return b.space.Accept(group) }

// DiskUsage says what fills the disk, and what would free space. It reads all directories of the store.
func (b *Broker) DiskUsage() (diskuse.Usage, error) {
	var topics []diskuse.Item
	for _, name := range b.store.QueueTopics() {
		topics = append(topics, b.topicUsage(name))
	}
	return b.space.Usage(topics, b.pendingBytes(), b.oldestPending)
}

// StoredBytes estimates the size of a topic's messages from a few entries of its queues.
func (b *Broker) StoredBytes(topicName string) int64 { return b.topicUsage(topicName).Bytes }

func (b *Broker) topicUsage(name string) diskuse.Item {
	stored := b.Stored(name)
	return diskuse.Item{Name: name, Messages: stored, Bytes: stored * diagnose.MeanSize(b.store.Queues(name), stored)}
}

// pendingProbes is the number of records in each queue of delayed messages by which their sizes are estimated.
const pendingProbes = 256

// pendingBytes estimates the pending delayed messages of each topic. Bytes is 0 for a topic that no probe has met.
func (b *Broker) pendingBytes() (list []diskuse.Item) {
	bytes, probes := make(map[string]int64), make(map[string]int64)
	var v message.View
	for _, q := range slices.Concat(b.store.Queues(message.TopicTimer), b.store.Queues(message.TopicSchedule)) {
		for at, stride := q.Max()-1, (q.Max()-q.Min())/pendingProbes|1; at >= q.Min(); at -= stride {
			if u, ok := q.Unit(at); ok {
				_ = b.store.With(u.CommitLogOffset, u.Size, &v, func() { // an estimate can do without a record
					topic, _ := message.PropertyGet(v.Properties, message.PropertyRealTopic)
					bytes[string(topic)] += int64(u.Size)
					probes[string(topic)]++
				})
			}
		}
	}
	counts := b.schedule.PendingOf()
	for topic, p := range b.timer.PendingOf() {
		counts[topic] += p.Stored // a recalled message keeps its space until it is due
	}
	for topic, n := range counts {
		list = append(list, diskuse.Item{Name: topic, Messages: n, Bytes: n * bytes[topic] / max(1, probes[topic])})
	}
	return list
}
