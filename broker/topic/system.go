package topic

import (
	"cmp"
	"maps"
	"slices"

	"github.com/wheelmq/wheelmq/internal/disk/declared"
	"github.com/wheelmq/wheelmq/internal/model/topicname"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/remoting"
)

// SystemRule says what clients may do with a system topic. The zero value is the rule of an
// ordinary topic.
type SystemRule struct {
	System bool
	NoSend bool // sends are answered with code 16
	// NoPull topics hold messages that are not visible yet. Pulls get code 16, except from the tools' group.
	NoPull bool
}

// Rule returns the rule of a topic by its name alone. WheelMQ's own topics are closed unless their row opens them.
func Rule(name []byte) SystemRule {
	if !topicname.Is(name, topicname.System) {
		return SystemRule{}
	}
	row, listed := declared.Topics[string(name)]
	closed := listed || topicname.IsOwn(name)
	return SystemRule{System: true, NoSend: closed && !row.Sends, NoPull: closed && !row.Pulls}
}

// CheckChange refuses to create, change or delete a system topic (code 29).
func (t *Table) CheckChange(name string) error {
	if Rule([]byte(name)).System || t.own[name] {
		return remoting.Errorf(remoting.InvalidParameter, "The topic[%s] is conflict with system topic.", name)
	}
	return nil
}

// SystemNames lists the system topics of this broker.
func (t *Table) SystemNames() []string {
	names := make(map[string]bool)
	for name := range declared.Topics {
		names[name] = true
	}
	maps.Copy(names, t.own)
	return slices.Sorted(maps.Keys(names))
}

// createSystem creates the missing system topics.
func (t *Table) createSystem() {
	o := t.opts
	own := ownNames{o.Cluster, o.Broker}
	for _, config := range systemTopics(&o, own) {
		if t.GetString(config.TopicName) == nil || config.TopicName == message.TopicSchedule {
			t.store(config)
		}
	}
	if !o.AutoCreate {
		t.drop(message.TopicAutoCreate)
	}
	t.own = map[string]bool{
		o.Cluster: true, o.Broker: true, own.reply(): true, own.revive(): true, own.members(): true,
	}
}

func systemTopics(o *Options, own ownNames) []*Config {
	cluster, broker := PermInherit, PermInherit
	if o.ClusterTopicEnable {
		cluster |= PermRead | PermWrite
	}
	if o.BrokerTopicEnable {
		broker |= PermRead | PermWrite
	}
	const rw = PermRead | PermWrite
	list := []*Config{
		newConfig(message.TopicSelfTest, 1, 1, rw),
		newConfig(message.TopicBenchmark, 1024, 1024, rw),
		newConfig(o.Cluster, 16, 16, cluster),
		newConfig(o.Broker, 1, 1, broker),
		newConfig(message.TopicOffsetMoved, 1, 1, rw),
		newConfig(message.TopicSchedule, o.ScheduleQueues, o.ScheduleQueues, rw),
		newConfig(own.reply(), 1, 1, rw),
		newConfig(own.revive(), 8, 8, rw),
		newConfig(own.members(), 1, 1, PermInherit),
		newConfig(message.TopicTransHalf, 1, 1, rw),
		newConfig(message.TopicTransOpHalf, 1, 1, rw),
		newConfig(topicname.RocksTransHalf, 1, 1, rw),
		newConfig(topicname.RocksTransOpHalf, 1, 1, rw),
		newConfig(message.TopicTimer, 1, 1, rw),
		newConfig(message.TopicParked, 1, 1, PermRead),
	}
	if o.AutoCreate {
		list = append(list, parent(o.DefaultQueueNums))
	}
	if o.TraceTopicEnable {
		list = append(list, newConfig(cmp.Or(o.TraceTopic, message.TopicTrace), 1, 1, rw))
	}
	return list
}

// parent returns the topic that new topics inherit from.
func parent(queueNums int32) *Config {
	return newConfig(message.TopicAutoCreate, queueNums, queueNums, PermRead|PermWrite|PermInherit)
}

// AutoCreate sets whether a send may create a topic, and its maximum number of queues, by updating TBW102.
func (t *Table) AutoCreate(on bool, queueNums int32) error {
	if !on {
		_, err := t.Delete(message.TopicAutoCreate)
		return err
	}
	_, err := t.change(func() *Config { return parent(queueNums) })
	return err
}

// Announce increments the version and reports every topic as changed. Call it when another part of the registration
// changes.
func (t *Table) Announce() error {
	t.mu.LockToSave()
	t.advance()
	err := t.save()
	all := slices.Collect(maps.Values(t.topics.All()))
	t.mu.UnlockSaved()
	t.notify(all, nil)
	return err
}

// ownNames are the names of the system topics called after a cluster and a broker.
type ownNames struct{ cluster, broker string }

func (n ownNames) reply() string   { return n.cluster + "_REPLY_TOPIC" }
func (n ownNames) revive() string  { return message.PrefixSystem + "REVIVE_LOG_" + n.cluster }
func (n ownNames) members() string { return message.PrefixSystem + "SYNC_BROKER_MEMBER_" + n.broker }
